package settings

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"parking/repl/rundir"
)

// Env is an environment in the form returned by [os.Environ].
type Env []string

// Lookup returns a variable's value and reports whether it is set.
func (e Env) Lookup(name string) (value string, isSet bool) {
	for _, v := range e {
		if rest, ok := strings.CutPrefix(v, name+"="); ok {
			value, isSet = rest, true // keep going: the last assignment wins
		}
	}
	return value, isSet
}

// Get returns a variable's value, or "" if it is unset.
func (e Env) Get(name string) string {
	value, _ := e.Lookup(name)
	return value
}

// RuntimeDir returns the directory where nodes on this machine find each other. source is "env NAME" or "default".
func (e Env) RuntimeDir() (dir, source string, err error) {
	const own = EnvPrefix + "RUNTIME_DIR"
	const xdg = "XDG_RUNTIME_DIR"
	given, err := e.Expand(e.Get(own))
	if err != nil {
		return "", "", fmt.Errorf("%w (env %s)", err, own)
	}
	dir, err = rundir.RuntimeDir(given, e.Get(xdg))
	switch {
	case given != "":
		return dir, "env " + own, err
	case dir == filepath.Join(e.Get(xdg), "parking"): // rundir skips the XDG directory if it is unusable
		return dir, "env " + xdg, err
	}
	return dir, "default", err
}

// StateDir returns the directory for command history, course progress and the lots of stopped nodes.
// source is "env NAME" or "default".
func (e Env) StateDir() (dir, source string, err error) {
	const xdg = "XDG_STATE_HOME"
	if dir := e.Get(xdg); filepath.IsAbs(dir) { // the XDG spec says to ignore relative paths
		return filepath.Join(dir, "parking"), "env " + xdg, nil
	}
	dir, err = e.ExpandHome("~/.local/state/parking")
	return dir, "default", err
}

// DataDir returns the absolute path of this node's subdirectory of --data, or "" if the lot is kept only in memory.
func (s *Settings) DataDir() (string, error) {
	dir, err := s.Expand(s.Data)
	if err != nil || dir == "" {
		return "", err
	}
	return filepath.Abs(filepath.Join(dir, s.Name))
}

// checkPath validates path with Expand. It ignores [ErrNoHome], which isn't the setting's fault.
func (e Env) checkPath(path string) error {
	if _, err := e.Expand(path); !errors.Is(err, ErrNoHome) {
		return err
	}
	return nil
}

// absolutePath expands path and makes it absolute. On failure it returns path unchanged.
func (e Env) absolutePath(path string) string {
	expanded, err := e.Expand(path)
	if err != nil {
		return path
	}
	abs, err := filepath.Abs(expanded)
	if err != nil {
		return path
	}
	return abs
}
