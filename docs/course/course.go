// Package course embeds the lessons for "parking learn". Each is a Markdown page that contains a runnable session.
package course

import "embed"

// Pages holds one file per lesson.
//
//go:embed [0-9]*.md
var Pages embed.FS
