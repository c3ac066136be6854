package session

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"parking/cmd/internal/process"
	"parking/lot"
	"parking/node/testkit"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/rundir"
)

// TestMain runs a fake node if the first argument is "node", so that the test binary can stand in for parking.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "node" {
		os.Exit(runFakeNode(os.Args[2:]))
	}
	goleak.VerifyTestMain(m)
}

// runFakeNode serves until SIGTERM or EOF on stdin, and returns the exit code. --be selects a way to misbehave.
func runFakeNode(args []string) int {
	flags := flag.NewFlagSet("node", flag.ExitOnError)
	name := flags.String("sname", "", "")
	cluster := flags.String("cluster", "", "")
	flags.String("cookie-file", "", "")
	flags.String("ledger", "", "")
	be := flags.String("be", "", "")
	_ = flags.Parse(args)
	if *be == "stillborn" {
		fmt.Fprintln(os.Stderr, "there is no room for me")
		return 1
	}
	if *be == "paired" && !awaitSecondNode(*name) {
		return 1
	}
	term := make(chan os.Signal, 1)
	signal.Notify(term, syscall.SIGTERM)
	eof := make(chan struct{})
	go func() { defer close(eof); _, _ = io.Copy(io.Discard, os.Stdin) }()
	if *be != "mute" {
		defer serve(*name, *cluster)()
	}
	switch *be {
	case "deaf":
		select {} // ignores SIGTERM, because signal.Notify has caught it
	case "rude":
		<-term
		os.Exit(3)
	}
	select {
	case <-term:
		return 143
	case <-eof:
		return 0
	}
}

// awaitSecondNode reports whether another node also calls awaitSecondNode within 5 s.
func awaitSecondNode(name string) bool {
	dir := os.Getenv("PARKING_RUNTIME_DIR")
	if err := os.WriteFile(filepath.Join(dir, name+".pair"), nil, 0o600); err != nil {
		return false
	}
	return testkit.Poll(5*time.Second, func() bool { pairs, _ := filepath.Glob(filepath.Join(dir, "*.pair")); return len(pairs) > 1 })
}

func serve(name, cluster string) (stop func()) {
	id := rundir.ID{Name: name, Cluster: cluster, Fingerprint: "05dd294a383e66b9"}
	claim, err := rundir.ReserveName(os.Getenv("PARKING_RUNTIME_DIR"), id)
	if err != nil {
		log.Fatal(err)
	}
	socket, err := attach.Listen(claim.Socket())
	if err != nil {
		log.Fatal(err)
	}
	s := attach.Server{Session: fakeSession{}, Node: name, Cluster: cluster, Die: func() { os.Exit(137) }}
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan struct{})
	go func() { defer close(served); _ = s.Serve(ctx, socket) }()
	if err := claim.Publish("127.0.0.1:7946", 42); err != nil {
		log.Fatal(err)
	}
	return func() { cancel(); <-served; _ = claim.Release() }
}

type fakeSession struct{}

var fakeReads atomic.Int32

func (fakeSession) Exec(ctx context.Context, line repl.CommandLine, opt repl.Options, out, remarks io.Writer) error {
	word, rest, _ := strings.Cut(line.Text, " ")
	if opt.Document != nil && word != "track_exit" {
		document := `{"ok":true}`
		if word == "gates" {
			document = `{"gates":[{"gate":1,"owners":["larry"]},{"gate":2,"owners":[]}]}`
		}
		fmt.Fprintln(opt.Document, document)
	}
	switch word {
	case "":
		return nil
	case "track_entry":
		fmt.Fprintln(remarks, "warning: the lot is over")
		fmt.Fprintln(out, "ok   0 of 3 spaces free")
		return nil
	case "track_exit":
		return lot.Refuse(lot.Absent, "%s is not in the lot", rest)
	case "set":
		fmt.Fprintln(out, "ok   "+rest+", for all nodes")
		return nil
	case "gates":
		name := "larry"
		if opt.Color {
			name = "\x1b[35mlarry\x1b[0m"
		}
		for g := 1; g <= 4; g++ {
			fmt.Fprintf(out, " %d   %s   running\n", g, name)
		}
		return nil
	case "read": // only every third "read" gets an answer from gary
		fmt.Fprintln(out, []string{"same on gary", "no answer from gary", "no answer from gary"}[fakeReads.Add(1)%3])
		return nil
	case "status":
		info, err := os.Stat(process.CookieFile(os.Getenv("PARKING_RUNTIME_DIR")))
		if err != nil {
			return err
		}
		fmt.Fprintln(out, "mode", info.Mode())
		fmt.Fprintln(out, "args", os.Args[1:])
		for _, v := range os.Environ() {
			fmt.Fprintln(out, "env", v)
		}
		return nil
	case "verdict":
		if slices.Contains(os.Args, "broken") && rest == "" {
			return lot.Refuse(lot.Broken, "crdt broke a promise")
		}
		fmt.Fprintln(out, strings.TrimSpace("kept "+rest))
		return nil
	case "pause":
		return signalByName(rest, syscall.SIGSTOP)
	case "resume":
		return signalByName(rest, syscall.SIGCONT)
	case "kill-node":
		fmt.Fprintln(out, "ok   dies")
		if rest == "" {
			return repl.ErrDie
		}
		return signalByName(rest, syscall.SIGKILL)
	case "rebalance": // makes larry die unexpectedly
		if err := signalByName("larry", syscall.SIGKILL); err != nil {
			return err
		}
	case "members": // simulates a crash
		fmt.Fprintln(os.Stderr, "panic: boom")
		os.Exit(2)
	case "spaces": // simulates a freeze
		if err := syscall.Kill(os.Getpid(), syscall.SIGSTOP); err != nil {
			return err
		}
	}
	<-ctx.Done() // "await" and unhandled commands never answer
	return ctx.Err()
}

func signalByName(name string, s syscall.Signal) error {
	all, err := rundir.List(os.Getenv("PARKING_RUNTIME_DIR"))
	for _, e := range all {
		if e.Name == name {
			err = errors.Join(err, syscall.Kill(e.PID, s))
		}
	}
	return err
}

func (fakeSession) Watch(ctx context.Context, _ repl.Options) func(func(string)) error {
	return func(func(string)) error {
		<-ctx.Done()
		return ctx.Err()
	}
}

func (fakeSession) Complete(context.Context, string) []repl.Suggestion { return nil }
