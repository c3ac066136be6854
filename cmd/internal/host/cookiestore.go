package host

import (
	"errors"
	"fmt"
	"syscall"

	"golang.org/x/sys/unix"

	"parking/node/cookie"
	"parking/repl/settings"
)

// A cookieStore is a [node.CookieStore] that saves a rotated cookie to the cookie file for the node's next start. If the
// cookie was given directly as a setting, there is nowhere to save it, and the user has to update the setting.
type cookieStore struct {
	source string // the flag, environment variable or file that supplied the cookie
	path   string // the cookie file, or "" if there is none
	secret string // the cookie that this node loaded at startup or last saved
	note   func(text string)
}

// openCookie reads the node's cookie and derives its keys. It creates the cookie file if necessary.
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

// noteInvisibleCharacters warns about characters that are easy to miss when copying a cookie, such as a trailing space.
func (s *cookieStore) noteInvisibleCharacters(where, text string) {
	if what := cookie.Caution(text); what != "" {
		s.note(fmt.Sprintf("note: the cookie %s %s", where, what))
	}
}

// Source says where the cookie came from, for use in messages.
func (s *cookieStore) Source() string { return s.source }

// Check returns an error if Keep wouldn't be able to save text.
func (s *cookieStore) Check(text string) error {
	if current, err := cookie.Read(s.path); err == nil && cookie.Same(current, text) {
		return nil // already written by the user, or by a node that shares the file
	}
	return s.explainWriteError(cookie.Replaceable(s.path))
}

// Keep writes the new cookie to the cookie file.
func (s *cookieStore) Keep(text string) error {
	if err := cookie.Replace(s.path, s.secret, text); err != nil {
		return s.explainWriteError(err)
	}
	s.secret = text
	return nil
}

// explainWriteError turns err into advice on where to put the new cookie. A node without a cookie file needs that advice
// even if err is nil.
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
		err = errno // don't repeat the path
	}
	return fmt.Errorf("put the new cookie into %s before its next start: %w", s.path, err)
}

// Load rereads the cookie file, which the user may have edited.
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
