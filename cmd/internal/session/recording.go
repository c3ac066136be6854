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

	"parking/repl/safefile"
)

// RecordConfig configures a [Recording].
type RecordConfig struct {
	Path          string // output file; its extension, .cast or .svg, selects the format
	Title         string
	Width, Height int           // terminal size, for the asciicast header
	Term, Shell   string        // $TERM and $SHELL, for the asciicast header
	Color         bool          // keep colours
	Pace          time.Duration // pause before each line on playback; doesn't slow the session down
	FitsPauses    bool          // scale pauses to reading time, and use Pace only for typing speed
}

// A Recording buffers a session's output and saves it as an asciicast or an SVG image. It keeps a virtual clock, which
// follows real time while a command runs and jumps ahead for pauses and keystrokes.
type Recording struct {
	cfg   RecordConfig
	began time.Time
	texts []timedText

	unread int // characters since the last pause

	elapsed   time.Duration // virtual time after the last skip
	startedAt time.Time     // real time when the clock restarted; zero while stopped
}

type timedText struct {
	at   time.Duration
	text string
}

var renderers = map[string]func(*Recording) []byte{".cast": (*Recording).renderCast, ".svg": (*Recording).renderImage}

func extension(path string) string { return strings.ToLower(filepath.Ext(path)) }

// CheckRecording returns an error unless path has the extension of a supported format.
func CheckRecording(path string) error {
	if renderers[extension(path)] == nil {
		return fmt.Errorf("a recording must be a .cast or .svg file, not %.80q", filepath.Base(path))
	}
	return nil
}

// Write records p at the current virtual time. It never fails.
func (r *Recording) Write(p []byte) (int, error) {
	s := string(p)
	if !r.cfg.Color {
		s = text.StripEscape(s)
	}
	r.texts = append(r.texts, timedText{r.now(), s})
	r.unread += countChars(s)
	return len(p), nil
}

// clear clears an asciicast's screen. An SVG keeps the whole transcript.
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

// skip stops the virtual clock and advances it by d. Screen.typeCommand restarts it.
func (r *Recording) skip(d time.Duration) {
	r.elapsed = r.now() + d
	r.startedAt = time.Time{}
}

func (r *Recording) now() time.Duration {
	if r.startedAt.IsZero() {
		return r.elapsed
	}
	return r.elapsed + time.Since(r.startedAt)
}

// Close writes the file, leaving any earlier recording intact on error. Errors don't include the path. A session that
// hasn't passed can be saved as an asciicast, but not as an SVG.
func (r *Recording) Close(passed bool) error {
	ext := extension(r.cfg.Path)
	if !passed && ext == ".svg" {
		return errors.New("not written because the session failed")
	}
	return safefile.Replace(r.cfg.Path, renderers[ext](r), 0o644)
}

// renderCast encodes the recording for asciinema; see https://docs.asciinema.org/manual/asciicast/v2/.
func (r *Recording) renderCast() []byte {
	var file bytes.Buffer
	lines := json.NewEncoder(&file) // writes to a Buffer can't fail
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
