// Package scripts contains the scripted sessions that parking demo plays by name. Package repl/lab/session describes
// their language.
package scripts

import (
	"embed"
	"io/fs"
	"strings"
)

// Ext is the file name extension of sessions.
const Ext = ".park"

//go:embed *.park
var files embed.FS

// Names returns the names of all sessions in alphabetical order. A name is the file name without Ext.
func Names() []string {
	names, _ := fs.Glob(files, "*"+Ext) // fails only if the pattern is malformed
	for i, name := range names {
		names[i] = strings.TrimSuffix(name, Ext)
	}
	return names
}

// Open opens the session with this name. If it does not exist, the error wraps fs.ErrNotExist.
func Open(name string) (fs.File, error) { return files.Open(name + Ext) }
