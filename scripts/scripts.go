// Package scripts embeds the built-in sessions for "parking demo". See [parking/cmd/internal/session] for their syntax.
package scripts

import (
	"embed"
	"io/fs"
	"strings"
)

// Ext is the extension of session files.
const Ext = ".park"

//go:embed *.park
var files embed.FS

// Names lists the built-in sessions alphabetically, without [Ext].
func Names() []string {
	names, _ := fs.Glob(files, "*"+Ext) // fails only if the pattern is malformed
	for i, name := range names {
		names[i] = strings.TrimSuffix(name, Ext)
	}
	return names
}

// Open opens the named session. If there is none, the error wraps [fs.ErrNotExist].
func Open(name string) (fs.File, error) { return files.Open(name + Ext) }
