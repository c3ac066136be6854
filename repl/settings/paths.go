package settings

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"parking/node/discover"
)

// Env has environment variables, each as NAME=VALUE.
type Env []string

// Lookup returns the value of a variable, and whether it is set.
func (e Env) Lookup(name string) (value string, isSet bool) {
	for _, v := range e {
		if rest, ok := strings.CutPrefix(v, name+"="); ok {
			value, isSet = rest, true // if a variable is set twice, the last value counts
		}
	}
	return value, isSet
}

// Get returns the value of a variable, or "" if it is not set.
func (e Env) Get(name string) string {
	value, _ := e.Lookup(name)
	return value
}

// RuntimeDir returns the directory in which the nodes of this host find each other. The result source is the
// environment variable that sets the path, or "default".
func (e Env) RuntimeDir() (dir, source string, err error) {
	const own = EnvPrefix + "RUNTIME_DIR"
	const xdg = "XDG_RUNTIME_DIR"
	given, err := e.Expand(e.Get(own))
	if err != nil {
		return "", "", fmt.Errorf("%w (env %s)", err, own)
	}
	dir, err = discover.RuntimeDir(given, e.Get(xdg))
	switch {
	case given != "":
		return dir, "env " + own, err
	case dir == filepath.Join(e.Get(xdg), "parking"): // false if discover has ignored an unusable XDG directory
		return dir, "env " + xdg, err
	}
	return dir, "default", err
}

// StateDir returns the directory in which prompts save their histories. The result source is the environment variable
// that sets the path, or "default".
func (e Env) StateDir() (dir, source string, err error) {
	const xdg = "XDG_STATE_HOME"
	if dir := e.Get(xdg); filepath.IsAbs(dir) { // the XDG specification says to ignore a relative path
		return filepath.Join(dir, "parking"), "env " + xdg, nil
	}
	dir, err = e.ExpandHome("~/.local/state/parking")
	return dir, "default", err
}

// DataDir returns the directory in which this node keeps the lot, or "" if it keeps the lot only in memory.
func (s *Settings) DataDir() (string, error) {
	dir, err := s.Expand(s.Data)
	if err != nil || dir == "" {
		return "", err
	}
	return filepath.Abs(filepath.Join(dir, s.Name))
}

// checkPath returns an error if Expand refuses the spelling of a path. A missing home directory is no wrong setting.
func (e Env) checkPath(path string) error {
	if _, err := e.Expand(path); !errors.Is(err, ErrNoHome) {
		return err
	}
	return nil
}

// absolutePath returns the absolute form of path. After an error, it returns path unchanged.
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
