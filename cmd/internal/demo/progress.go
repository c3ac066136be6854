package demo

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parking/cmd/internal/session"
	"parking/repl/rundir"
	"parking/repl/safefile"
	"parking/repl/settings"
)

type lessonProgress struct {
	Steps  int  `json:"steps,omitempty"` // steps played in an unfinished attempt
	Of     int  `json:"of,omitempty"`    // the lesson's step count at the time, to detect edits
	Done   bool `json:"done,omitempty"`
	Solved bool `json:"solved,omitempty"` // the exercise was solved
}

// stepsIn returns the number of steps to replay on resuming l, or 0 if its step count has changed.
func (p lessonProgress) stepsIn(l session.Lesson) int {
	if p.Of != l.Steps() {
		return 0
	}
	return p.Steps
}

// describe lists what the reader has done of l, or returns "" if nothing.
func (p lessonProgress) describe(l session.Lesson) string {
	var facts []string
	if p.Done {
		facts = append(facts, "done")
	}
	if p.Solved {
		facts = append(facts, "exercise solved")
	}
	switch {
	case p.stepsIn(l) > 0:
		facts = append(facts, fmt.Sprintf("you stopped at step %d", p.Steps+1))
	case p.Steps > 0:
		facts = append(facts, "updated since you stopped; will start over")
	}
	return strings.Join(facts, ", ")
}

// progress is the reader's saved state, keyed by lesson number. Several processes may share the file.
type progress struct {
	path    string
	Lessons map[int]lessonProgress
}

func readProgress(env settings.Env) (*progress, error) {
	dir, _, err := env.StateDir()
	if err != nil {
		return nil, err
	}
	p := &progress{path: filepath.Join(dir, "lessons.json")}
	return p, p.read()
}

// read reloads p.Lessons from disk.
func (p *progress) read() error {
	text, err := os.ReadFile(p.path)
	missing := errors.Is(err, fs.ErrNotExist)
	p.Lessons = nil
	if err == nil {
		err = json.Unmarshal(text, &p.Lessons)
	}
	if err != nil && !missing {
		return fmt.Errorf("cannot read your progress: %w; remove %s to start over", err, p.path)
	}
	if p.Lessons == nil { // the file is missing, or contains null
		p.Lessons = make(map[int]lessonProgress)
	}
	return nil
}

// update applies change to one lesson's entry. Another terminal may have changed the file, so it does a
// read-modify-write under a best-effort lock.
func (p *progress) update(lesson int, change func(*lessonProgress)) error {
	dir := filepath.Dir(p.path)
	mkdirErr := settings.MakeUserDir(dir)
	saveErr := rundir.WithLock(dir, func() error {
		if err := p.read(); err != nil {
			return err
		}
		entry := p.Lessons[lesson]
		change(&entry)
		p.Lessons[lesson] = entry
		text, err := json.Marshal(p.Lessons)
		if err != nil {
			return err
		}
		defer settings.InheritOwner(p.path)
		return safefile.Replace(p.path, text, 0o600)
	})
	if err := cmp.Or(mkdirErr, saveErr); err != nil {
		return fmt.Errorf("cannot save your progress: %w; set XDG_STATE_HOME to a writable directory", err)
	}
	return nil
}
