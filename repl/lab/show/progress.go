package show

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"parking/node/discover"
	"parking/repl"
	"parking/repl/lab/session"
	"parking/repl/settings"
)

// lessonProgress says how far a reader has come in a lesson.
type lessonProgress struct {
	Steps  int  `json:"steps,omitempty"` // number of steps played before the reader stopped in the middle; 0: none
	Of     int  `json:"of,omitempty"`    // number of all steps at that time; tells whether Steps belongs to another text
	Done   bool `json:"done,omitempty"`
	Solved bool `json:"solved,omitempty"` // the reader has solved the exercise
}

// stepsIn returns the number of steps that the reader has played, or 0 if the lesson has changed since then.
func (p lessonProgress) stepsIn(l session.Lesson) int {
	if p.Of != l.Steps() {
		return 0
	}
	return p.Steps
}

// progress stores how far a reader has come in each lesson. The keys are the numbers of the lessons. Several
// terminals may play lessons at the same time.
type progress struct {
	path    string // the file that stores the progress
	Lessons map[int]lessonProgress
}

// readProgress reads the file that says which lessons and steps this user has done.
func readProgress(env settings.Env) (*progress, error) {
	dir, _, err := env.StateDir()
	if err != nil {
		return nil, err
	}
	p := &progress{path: filepath.Join(dir, "lessons.json")}
	return p, p.read()
}

// read replaces p.Lessons by the content of the file.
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

// update changes the progress of a lesson and saves it. It reads the file again first, because another terminal may
// have changed the file.
func (p *progress) update(lesson int, change func(*lessonProgress)) error {
	dir := filepath.Dir(p.path)
	mkdirErr := settings.MakeUserDir(dir)
	saveErr := discover.WithLock(dir, func() error {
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
		return repl.ReplaceFile(p.path, text, 0o600)
	})
	if err := cmp.Or(mkdirErr, saveErr); err != nil {
		return fmt.Errorf("cannot save your progress: %w; set XDG_STATE_HOME to a writable directory", err)
	}
	return nil
}
