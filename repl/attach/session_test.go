package attach

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/testkit"
	"parking/repl"
	"parking/repl/attach/wire"
)

type scriptedSession struct {
	exec  func(ctx context.Context, opt repl.Options, out, remarks io.Writer) error
	watch func(ctx context.Context, opt repl.Options, show func(string)) error
}

func (s *scriptedSession) Exec(ctx context.Context, _ repl.CommandLine, opt repl.Options, out, remarks io.Writer) error {
	return s.exec(ctx, opt, out, remarks)
}

func (s *scriptedSession) Watch(ctx context.Context, opt repl.Options) func(func(string)) error {
	return func(show func(string)) error { return s.watch(ctx, opt, show) }
}

func (*scriptedSession) Complete(context.Context, string) []repl.Suggestion { return nil }

// serveSession runs s and connects a client. The returned function shuts s down and returns Serve's error.
func serveSession(t *testing.T, s *Server) (c *Client, stop func() error) {
	t.Helper()
	path := filepath.Join(testkit.ShortDir(t), "larry.sock")
	l, err := Listen(path)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan error, 1)
	go func() { served <- s.Serve(ctx, l) }()
	stop = sync.OnceValue(func() error {
		cancel()
		return receive(t, "end of Serve", served)
	})
	t.Cleanup(func() { _ = stop() })
	return dial(t, path), stop
}

// The fields of repl.Options must reach the node, except that Exec needn't send Events and Watch needn't send Document.
// An oversized Width or Ack must be clamped.
func TestEachOptionReachesNode(t *testing.T) {
	var got repl.Options
	s := &scriptedSession{
		exec: func(_ context.Context, opt repl.Options, _, _ io.Writer) error {
			if got = opt; opt.Document != nil {
				fmt.Fprint(opt.Document, "a document")
			}
			return nil
		},
		watch: func(_ context.Context, opt repl.Options, show func(string)) error {
			got = opt
			show("shown")
			return nil
		},
	}
	c, _ := serveSession(t, &Server{Session: s})
	check := func(what string, opt, want repl.Options) {
		t.Helper()
		var document strings.Builder
		if opt.Document != nil {
			opt.Document = &document
		}
		if err := c.Exec(t.Context(), repl.Parse("read"), opt, io.Discard, io.Discard); err != nil {
			t.Fatal(err)
		}
		if (got.Document != nil) != (opt.Document != nil) || (document.String() == "a document") != (opt.Document != nil) {
			t.Errorf("%s: the document is %q", what, &document)
		}
		// Ignore Document, which was checked above, and Events, which Exec doesn't send.
		got.Document, want.Document, got.Events = nil, nil, want.Events
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the command gets the options %+v, want %+v", what, got, want)
		}
		var lines []string
		if err := c.Watch(t.Context(), opt)(func(l string) { lines = append(lines, l) }); !errors.Is(err, repl.ErrLeaving) || !slices.Equal(lines, []string{"shown"}) {
			t.Errorf("%s: the events are %q, %v", what, lines, err)
		}
		if got.Document = nil; !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the events get the options %+v, want %+v", what, got, want)
		}
	}
	plain := repl.Options{Format: repl.Table}
	check("no option", plain, plain)
	for _, field := range reflect.VisibleFields(reflect.TypeFor[repl.Options]()) {
		opt := plain
		switch v := reflect.ValueOf(&opt).Elem().FieldByIndex(field.Index); v.Kind() {
		case reflect.Bool:
			v.SetBool(true)
		case reflect.String:
			v.SetString(string(repl.JSON))
		case reflect.Int:
			v.SetInt(77)
		case reflect.Uint8:
			v.SetUint(1)
		case reflect.Pointer:
			v.Set(reflect.ValueOf(new(7)))
		case reflect.Interface:
			v.Set(reflect.ValueOf(io.Discard))
		default:
			t.Fatalf("the test does not know how to set %s", field.Name)
		}
		check(field.Name, opt, opt)
	}
	for _, surplus := range []int{0, 1, 1000} {
		check("a large number", repl.Options{Format: repl.Table, Width: 10000 + surplus, Ack: new(node.MaxAck + surplus)}, repl.Options{Format: repl.Table, Width: 10000, Ack: new(node.MaxAck)})
	}
	for events := range wire.Events_ALL + 1 {
		opt := repl.Options{Format: repl.Table, Events: repl.EventForm(events)}
		check("events", opt, opt)
	}
}

// failingWriter accepts w.left writes, then fails with w.err.
type failingWriter struct {
	left int
	err  error
}

func (w *failingWriter) Write(b []byte) (int, error) {
	if w.left--; w.left < 0 {
		return 0, w.err
	}
	return len(b), nil
}

// If any of the client's three writers (output, remarks or document) fails, Exec must return that error and the node
// must cancel the command. The client must remain usable.
func TestTerminalCannotWrite(t *testing.T) {
	ended := make(chan error, 1)
	s := &scriptedSession{exec: func(ctx context.Context, opt repl.Options, out, remarks io.Writer) error {
		for ctx.Err() == nil {
			for _, w := range []io.Writer{out, remarks, opt.Document} {
				_, _ = io.WriteString(w, "text")
			}
		}
		ended <- ctx.Err()
		return nil
	}}
	c, _ := serveSession(t, &Server{Session: s})
	full := errors.New("the disk is full")
	for i := range 6 {
		w := []io.Writer{io.Discard, io.Discard, io.Discard}
		w[i%3] = &failingWriter{i, full}
		if err := c.Exec(t.Context(), repl.Parse("read"), repl.Options{Format: repl.Table, Document: w[2]}, w[0], w[1]); !errors.Is(err, full) {
			t.Errorf("writer %d fails, and the command ends with %v", i%3, err)
		}
		if err := receive(t, "end of the command", ended); err == nil {
			t.Error("the node does not cancel the command")
		}
	}
}

// Commands that race with a shutdown must get either a complete reply or ErrGone, and Serve must wait for all of them.
func TestCommandsWhileNodeLeaves(t *testing.T) {
	for round := range 5 {
		var running, began atomic.Int32
		s := &scriptedSession{exec: func(_ context.Context, _ repl.Options, out, _ io.Writer) error {
			running.Add(1)
			defer running.Add(-1)
			began.Add(1)
			time.Sleep(time.Millisecond)
			_, err := io.WriteString(out, "answer")
			return err
		}}
		c, stop := serveSession(t, &Server{Session: s})
		var users sync.WaitGroup
		for range 20 {
			users.Go(func() {
				for {
					out, _, err := exec(t.Context(), c, "read")
					if errors.Is(err, repl.ErrGone) {
						return
					}
					if out != "answer" || err != nil {
						t.Errorf("a command answers %q, %v", out, err)
						return
					}
				}
			})
		}
		for int(began.Load()) < 50*(round+1) {
			time.Sleep(time.Millisecond)
		}
		if err := stop(); err != nil || running.Load() != 0 {
			t.Errorf("Serve returns %v while %d commands run", err, running.Load())
		}
		users.Wait()
		if _, err := c.WaitsFor(t.Context()); err == nil {
			t.Error("a node that has ended says what it waits for")
		}
	}
}

// When the node ends an event stream normally, the client's error must match both ErrGone and ErrLeaving. After an
// unexpected error, it must match only ErrGone.
func TestErrorsOfEvents(t *testing.T) {
	var result error
	s := &scriptedSession{watch: func(context.Context, repl.Options, func(string)) error { return result }}
	c, _ := serveSession(t, &Server{Session: s})
	for _, err := range []error{nil, repl.ErrGone, errors.New("broken"), nil} {
		result = err
		isLeaving := err == nil || errors.Is(err, repl.ErrGone)
		got := c.Watch(t.Context(), repl.Options{Format: repl.Table})(func(string) {})
		if !errors.Is(got, repl.ErrGone) || errors.Is(got, repl.ErrLeaving) != isLeaving {
			t.Errorf("the session ends the events with %v, and the terminal gets %v", err, got)
		}
	}
	if err := c.Watch(t.Context(), repl.Options{Format: "xml"})(func(string) {}); !errors.Is(err, repl.ErrGone) || errors.Is(err, repl.ErrLeaving) {
		t.Errorf("events in an unknown format: %v", err)
	}
}

// Other HTTP services must be able to share the socket with commands. If the listener fails, Serve must return its error.
func TestServices(t *testing.T) {
	services := make(map[string]http.Handler)
	for i := range 3 {
		services[fmt.Sprintf("/%d/", i)] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, i) })
	}
	s := &scriptedSession{exec: func(context.Context, repl.Options, io.Writer, io.Writer) error { return lot.Refuse(lot.Full, "full") }}
	c, _ := serveSession(t, &Server{Session: s, Services: services})
	for range 2 {
		for i := range 3 {
			r, err := c.HTTP.Get(fmt.Sprintf("%s/%d/", BaseURL, i))
			if err != nil {
				t.Fatal(err)
			}
			b, err := io.ReadAll(r.Body)
			if r.Body.Close(); string(b) != fmt.Sprint(i) || err != nil {
				t.Errorf("service %d answers %q, %v", i, b, err)
			}
		}
		if _, _, err := exec(t.Context(), c, "read"); !errors.Is(err, lot.Full) {
			t.Errorf("a command beside the services gets %v", err)
		}
	}
	if why, err := c.WaitsFor(t.Context()); why != "" || err != nil {
		t.Errorf("the node waits for %q, %v", why, err)
	}
	l, err := Listen(filepath.Join(testkit.ShortDir(t), "s"))
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if err := (&Server{Session: s}).Serve(t.Context(), l); !errors.Is(err, net.ErrClosed) {
		t.Errorf("with a closed listener, Serve returns %v", err)
	}
}

// However often the socket file is removed or replaced, Renew must recreate it without interrupting Accept. A failed
// Renew must leave the old listener working, and Close must not remove another socket's file.
func TestRenewAgainAndAgain(t *testing.T) {
	dir := testkit.ShortDir(t)
	path := filepath.Join(dir, "s")
	s, err := Listen(path)
	if err != nil {
		t.Fatal(err)
	}
	accepted, ended := make(chan net.Conn), make(chan error)
	go func() {
		for {
			c, err := s.Accept()
			if err != nil {
				ended <- err
				return
			}
			accepted <- c
		}
	}()
	check := func() {
		t.Helper()
		c, err := net.Dial("unix", path)
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
		receive(t, "connection", accepted).Close()
		if info, err := os.Lstat(path); err != nil || info.Mode() != os.ModeSocket|0o600 {
			t.Errorf("the file has the mode %v, %v", info.Mode(), err)
		}
		if s.Addr().String() != path {
			t.Errorf("the address is %v, want %s", s.Addr(), path)
		}
	}
	for round := range 6 {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		if round%2 == 0 {
			if err := os.WriteFile(path, nil, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if isNew, err := s.Renew(path); !isNew || err != nil {
			t.Errorf("round %d: Renew returns %v, %v", round, isNew, err)
		}
		check()
		if isNew, err := s.Renew(filepath.Join(dir, "none", "s")); isNew || err == nil {
			t.Errorf("round %d: in a missing directory, Renew returns %v, %v", round, isNew, err)
		}
		check()
	}
	other, err := Listen(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if err := receive(t, "end of Accept", ended); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept ends with %v", err)
	}
	if _, err := os.Lstat(path); err != nil {
		t.Errorf("Close has removed the file of another socket: %v", err)
	}
	if err := other.Close(); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
		t.Errorf("there remain %v, %v", left, err)
	}
}
