package session

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/repl"
)

// RecordConfig describes a recording.
type RecordConfig struct {
	Path          string // file to write: .cast for an asciicast, .svg for a picture
	Title         string
	Width, Height int           // size of the terminal that plays the asciicast
	Term, Shell   string        // names of the terminal and the shell, for the asciicast
	Color         bool          // keep colours
	Pace          time.Duration // pause before each line in the recording; the session does not wait for it
	FitsPauses    bool          // make each pause as long as the text before it takes to read; Pace only sets the typing speed
}

// A Recording stores what a session shows, and writes it to a file at the end. Its clock runs only while the nodes work
// on a command. For each pause, the clock jumps ahead by the length of the pause.
type Recording struct {
	cfg   RecordConfig
	began time.Time
	texts []timedText

	unread int // letters since the last pause

	elapsed   time.Duration // time on the clock when it was last started or stopped
	startedAt time.Time     // when the clock was last started; zero: the clock is stopped
}

// A timedText is text that appears at the given time of a recording.
type timedText struct {
	at   time.Duration
	text string
}

// renderers maps each supported file extension to the function that returns the content of such a file.
var renderers = map[string]func(*Recording) []byte{".cast": (*Recording).renderCast, ".svg": (*Recording).renderImage}

func extension(path string) string { return strings.ToLower(filepath.Ext(path)) }

// CheckRecording returns an error if Record does not support the file's extension.
func CheckRecording(path string) error {
	if renderers[extension(path)] == nil {
		return fmt.Errorf("a recording must be a .cast or .svg file, not %.80q", filepath.Base(path))
	}
	return nil
}

// Write adds text that appears now. It never fails.
func (r *Recording) Write(p []byte) (int, error) {
	s := string(p)
	if !r.cfg.Color {
		s = text.StripEscape(s)
	}
	r.texts = append(r.texts, timedText{r.now(), s})
	r.unread += countChars(s)
	return len(p), nil
}

// clear clears the screen of an asciicast. A picture keeps the whole transcript.
func (r *Recording) clear() {
	if extension(r.cfg.Path) == ".cast" {
		r.texts = append(r.texts, timedText{r.now(), ClearCode})
	}
}

// pauseBefore adds the pause before a line, and returns the time between its keystrokes.
func (r *Recording) pauseBefore(c Scene) (perKey time.Duration) {
	switch {
	case !r.cfg.FitsPauses:
		r.skip(r.cfg.Pace)
	case c.needsNoPause():
		return 0
	default:
		r.skip(r.timeToRead())
	}
	r.unread = 0
	return keyDelay(r.cfg.Pace)
}

func (r *Recording) timeToRead() time.Duration { return time.Duration(r.unread) * ReadingTime }

// skip stops the clock and moves it forward by the duration of a pause.
func (r *Recording) skip(d time.Duration) {
	r.elapsed = r.now() + d
	r.startedAt = time.Time{}
}

// now returns the time on the clock.
func (r *Recording) now() time.Duration {
	if r.startedAt.IsZero() {
		return r.elapsed
	}
	return r.elapsed + time.Since(r.startedAt)
}

// Close writes the file. Its error does not name the file. After an error, an older recording stays unchanged. passed
// is false if a recorded session has failed. Close then writes no SVG picture.
func (r *Recording) Close(passed bool) error {
	ext := extension(r.cfg.Path)
	if !passed && ext == ".svg" {
		return errors.New("not written because the session failed")
	}
	return repl.ReplaceFile(r.cfg.Path, renderers[ext](r), 0o644)
}

// renderCast returns a file that asciinema can play, in version 2 of its format:
// https://docs.asciinema.org/manual/asciicast/v2/
func (r *Recording) renderCast() []byte {
	var file bytes.Buffer
	lines := json.NewEncoder(&file) // cannot fail, because a Buffer accepts everything
	lines.SetEscapeHTML(false)
	header := struct {
		Version   int               `json:"version"`
		Width     int               `json:"width"`
		Height    int               `json:"height"`
		Timestamp int64             `json:"timestamp"`
		Title     string            `json:"title"`
		Env       map[string]string `json:"env"`
	}{
		Version:   2,
		Width:     r.cfg.Width,
		Height:    r.cfg.Height,
		Timestamp: r.began.Unix(),
		Title:     r.cfg.Title,
		Env:       map[string]string{"TERM": r.cfg.Term, "SHELL": r.cfg.Shell},
	}
	_ = lines.Encode(header)
	// Players stop or loop at the last event, so an empty one keeps the final frame on the screen.
	const minHold = 3 * time.Second
	hold := timedText{at: r.now() + max(minHold, r.timeToRead())}
	for _, t := range append(r.texts, hold) {
		seconds := math.Round(t.at.Seconds()*1e6) / 1e6
		_ = lines.Encode([]any{seconds, "o", strings.ReplaceAll(t.text, "\n", "\r\n")})
	}
	return file.Bytes()
}
