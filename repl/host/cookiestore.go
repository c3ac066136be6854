package host

import (
	"errors"
	"fmt"
	"syscall"

	"golang.org/x/sys/unix"

	"parking/node/cookie"
	"parking/repl/settings"
)

// A cookieStore writes a new cookie to the cookie file, so that the next start of this node uses it. If the cookie
// comes from the setting "cookie" instead, the user must replace it. cookieStore implements node.CookieStore.
type cookieStore struct {
	source string // where the cookie comes from: a flag, an environment variable or a file
	path   string // the cookie file; empty if the cookie comes from the setting "cookie"
	secret string // the last cookie that this node has read from the cookie file or written to it
	note   func(text string)
}

// openCookie reads the node's cookie and derives the keys from it. If the cookie file is missing, it creates one.
func openCookie(s *settings.Settings, note func(text string)) (*cookieStore, *cookie.Keys, error) {
	if s.UsesCookieSetting() {
		store := &cookieStore{source: s.Sources["cookie"], note: note}
		store.noteInvisibleCharacters("from "+store.source, s.Cookie)
		keys, err := cookie.Derive(s.Cookie)
		if err != nil {
			err = settings.Usagef("%w", err)
		}
		return store, keys, err
	}
	path, err := s.Expand(s.CookieFile)
	if err != nil {
		return nil, nil, fmt.Errorf("%w; pass --cookie-file", err)
	}
	secret, created, err := cookie.Load(path)
	if err != nil {
		return nil, nil, err
	}
	if created {
		note("made a cookie in " + path)
	}
	keys, err := cookie.Derive(secret)
	store := &cookieStore{source: "the file " + path, path: path, secret: secret, note: note}
	store.noteInvisibleCharacters("in "+path, secret)
	return store, keys, err
}

// noteInvisibleCharacters prints a note if the cookie has a part that users overlook when they copy it, such as a blank
// at its end.
func (s *cookieStore) noteInvisibleCharacters(where, text string) {
	if what := cookie.Caution(text); what != "" {
		s.note(fmt.Sprintf("note: the cookie %s %s", where, what))
	}
}

// Source implements node.CookieStore. It names the place of the cookie in messages for the user.
func (s *cookieStore) Source() string { return s.source }

// Check implements node.CookieStore. It returns an error if this process cannot write the cookie file.
func (s *cookieStore) Check(text string) error {
	if current, err := cookie.Read(s.path); err == nil && cookie.Same(current, text) {
		return nil // the user or another node that uses the same file has already written the new cookie
	}
	return s.explainWriteError(cookie.Replaceable(s.path))
}

// Keep implements node.CookieStore. It writes the new cookie to the cookie file.
func (s *cookieStore) Keep(text string) error {
	if err := cookie.Replace(s.path, s.secret, text); err != nil {
		return s.explainWriteError(err)
	}
	s.secret = text
	return nil
}

// explainWriteError converts an error about the cookie file into an error that says where the user must put the new
// cookie. If err is nil, the result is nil too, unless this node has no cookie file.
func (s *cookieStore) explainWriteError(err error) error {
	errno, isErrno := errors.AsType[syscall.Errno](err)
	switch {
	case s.path == "":
		return fmt.Errorf("its next start needs the new cookie in place of %s", s.source)
	case err == nil:
		return nil
	case errors.Is(err, unix.EROFS):
		return fmt.Errorf("before its next start, put the new cookie into the source of the mount %s, such as a Secret", s.path)
	case isErrno:
		err = errno // leave out the path, because the message below contains it
	}
	return fmt.Errorf("put the new cookie into %s before its next start: %w", s.path, err)
}

// Load implements node.CookieStore. It reads the cookie file again, which the user may have changed.
func (s *cookieStore) Load() (string, error) {
	if s.path == "" {
		return "", errors.New("this node's cookie is not from a file")
	}
	text, err := cookie.Read(s.path)
	if err == nil {
		s.noteInvisibleCharacters("in "+s.path, text)
	}
	return text, err
}
