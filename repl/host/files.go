package host

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"parking/node"
	"parking/node/cookie"
	"parking/node/discover"
	"parking/repl/settings"
)

// The type directory finds the other nodes of this cluster on this host. It implements node.Directory.
type directory struct {
	*discover.Reservation // reserves this node's name
	path                  string
	env                   settings.Env
	note                  func(text string)

	mu           sync.Mutex
	ownID        discover.ID
	accepted     []string             // fingerprints of other cookies that this node accepts
	notedNodes   map[discover.ID]bool // nodes about which Neighbours has already printed a note
	mayBootstrap bool                 // if the next call of Neighbours finds nobody, this node begins a lot of its own
}

// id returns the present ID of this node. Its fingerprint changes with the cookie.
func (d *directory) id() discover.ID {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ownID
}

// Accept implements node.Directory. It also shows the other nodes of this host which cookie this node uses now, and
// which cookies are retired.
func (d *directory) Accept(fingerprints, retired []string) error {
	d.Describe(func(e *discover.LiveNode) { e.Second = strings.Join(fingerprints[1:], "") })
	err := d.ChangeCookie(fingerprints[0], retired)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ownID.Fingerprint, d.accepted = fingerprints[0], fingerprints[1:]
	return err
}

// Neighbours implements node.Directory. It prints a note about each node that belongs to another cluster or has another
// cookie. It returns an error if the other nodes of the cluster have a new cookie and this node still has the old
// cookie.
func (d *directory) Neighbours() (out []node.Neighbour, err error) {
	entries, err := discover.List(d.path)
	d.mu.Lock()
	defer d.mu.Unlock()
	var strangers []discover.ID
	for _, e := range entries {
		inCluster := e.Cluster == d.ownID.Cluster
		switch {
		case e.ID == d.ownID:
		case inCluster && (e.Fingerprint == d.ownID.Fingerprint || slices.Contains(d.accepted, e.Fingerprint)):
			out = append(out, neighbourOf(e))
		case inCluster && slices.Contains(e.Retired, d.ownID.Fingerprint):
			err = cmp.Or(err, fmt.Errorf("the cookie of the cluster %s, to which %s on this host belongs, was rotated, "+
				"and this node has the old one; give it the new one: in its cookie file, or by --cookie", e.Cluster, e.Name))
		case !d.notedNodes[e.ID]:
			d.notedNodes[e.ID] = true
			strangers = append(strangers, e.ID)
		}
	}
	for i, stranger := range strangers {
		d.noteForeignNode(stranger, i == 0 && d.mayBootstrap && len(out) == 0 && err == nil)
	}
	if d.mayBootstrap && len(out) == 0 && err == nil {
		d.noteUnlisted()
	}
	d.mayBootstrap = false
	return out, err
}

func neighbourOf(e discover.LiveNode) node.Neighbour {
	return node.Neighbour{Name: e.Name, Addr: e.Addr, PID: e.PID, Incarnation: e.Incarnation, Ledger: e.Ledger}
}

// noteForeignNode prints a note about a node of another cluster, or with another cookie. If this node begins a lot of its
// own beside the stranger, the user has probably forgotten a flag, and changes would go to the wrong lot.
func (d *directory) noteForeignNode(stranger discover.ID, beginsOwnLot bool) {
	difference, remedy := "with another cookie", "the same --cookie or --cookie-file"
	if stranger.Cluster != d.ownID.Cluster {
		difference = "in the cluster " + stranger.Cluster
		if flag := "--cluster " + stranger.Cluster; stranger.Fingerprint == d.ownID.Fingerprint {
			remedy = flag
		} else {
			remedy = flag + " and " + remedy
		}
	}
	text := fmt.Sprintf("note: %s runs on this host %s; left alone", stranger.Name, difference)
	if beginsOwnLot {
		text += fmt.Sprintf(", so %s has a lot of its own; to join %s, start %[1]s with %[3]s", d.ownID.Name, stranger.Name, remedy)
	}
	d.note(text)
}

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
	store := &cookieStore{"the file " + path, path, secret, note}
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
