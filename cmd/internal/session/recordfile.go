//go:build unix

package session

import (
	"bufio"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"time"

	"golang.org/x/sys/unix"

	"parking/node/disk/mapped"
	"parking/repl/safefile"
)

// recordingHeader recognizes our own .cast and .svg files.
var recordingHeader = regexp.MustCompile(`^(\{"version":2,"width":\d+,"height":\d+,"timestamp":\d+,"title":|` +
	`<svg [^>]*>\n<title>[^<]*</title>\n<style>text\{white-space:pre\}</style>\n)`)

func isRecording(r io.Reader) bool { return recordingHeader.MatchReader(bufio.NewReader(r)) }

// Record starts a recording, which is written by [Recording.Close]. It refuses to overwrite anything but an earlier
// recording.
func Record(cfg RecordConfig) (*Recording, error) {
	if err := CheckRecording(cfg.Path); err != nil {
		return nil, err
	}
	err := safefile.Check(cfg.Path, "a recording", isRecording)
	if err == nil {
		err = mapped.Access(filepath.Dir(cfg.Path), unix.W_OK) // fail now rather than after the whole session
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", cfg.Path, safefile.Cause(err))
	}
	return &Recording{cfg: cfg, began: time.Now()}, nil
}
