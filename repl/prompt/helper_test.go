package prompt

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"parking/node/testkit"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"
)

const helperEnv = "PROMPT_TEST_HELPER"

func TestMain(m *testing.M) {
	if mode, ok := os.LookupEnv(helperEnv); ok {
		os.Exit(helper(mode))
	}
	testkit.SetParallel(4) // regardless of CPU count, since the tests mostly wait for their terminals
	testkit.SeedRapid()
	goleak.VerifyTestMain(m)
}

// A reporter sends lines from the helper process to the test.
type reporter struct {
	mu sync.Mutex
	f  *os.File
}

func (r *reporter) printf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.f, format+"\n", args...)
}

// Sending on release unblocks the "wait" command.
var release = make(chan struct{})

// interruptNextPrompt is set by the "interrupt-after" command.
var interruptNextPrompt bool

type execFunc func(ctx context.Context, line string) error

func (f execFunc) Exec(ctx context.Context, line string) error { return f(ctx, line) }

// helper runs a prompt, reading the test's orders from descriptor 3 and writing reports to descriptor 4.
func helper(mode string) (code int) {
	orders, out := os.NewFile(3, "orders"), &reporter{f: os.NewFile(4, "reports")}
	signal.Ignore(syscall.SIGHUP)
	before, err := unix.IoctlGetTermios(0, getTermios)
	if err != nil {
		out.printf("error %v", err)
		return 1
	}
	ctx, cancel := context.WithCancel(context.Background())
	events := new(Events)
	go executeOrders(orders, events, cancel, out)
	interrupt := notify(syscall.SIGINT)
	prompt := func() (string, int) {
		if interruptNextPrompt {
			interruptNextPrompt = false
			for range cap(interrupt) + 2 { // the last send proves that the first has been handled
				interrupt <- struct{}{}
			}
		}
		return "larry> ", 30
	}
	cfg := Config{
		Prompt: prompt, NoColor: mode == "nocolor",
		Executor: execFunc(func(ctx context.Context, line string) error { return execute(ctx, line, out) }),
		Complete: suggest,
		Events:   events, Resize: notify(syscall.SIGWINCH, syscall.SIGCONT), Interrupt: interrupt,
		History: NewTypedLines("say one", `enter "OLD 1" 3`, "say two"),
	}
	others := goleak.IgnoreCurrent()
	err = run(ctx, cfg, out)
	// If the terminal has been closed, its modes can't be read, so count them as restored.
	after, gone := unix.IoctlGetTermios(0, getTermios)
	restored := gone != nil || withoutPendin(*before) == withoutPendin(*after)
	out.printf("return %v, restored %v, leak %v", err, restored, goleak.Find(others))
	return 0
}

func run(ctx context.Context, cfg Config, out *reporter) error {
	defer func() {
		if p := recover(); p != nil {
			out.printf("panic %v", p)
		}
	}()
	return Run(ctx, cfg)
}

// executeOrders carries out the orders that the test sends to the helper process.
func executeOrders(orders *os.File, events *Events, cancel context.CancelFunc, out *reporter) {
	in := bufio.NewScanner(orders)
	for in.Scan() {
		order, arg, _ := strings.Cut(in.Text(), " ")
		switch order {
		case "event":
			events.Add(arg)
			out.printf("sent %s", arg)
		case "burst": // arguments: count, events per second, dots to append to each
			var n, rate, tail int
			fmt.Sscan(arg, &n, &rate, &tail)
			tick := time.NewTicker(time.Second / time.Duration(rate))
			for i := range n {
				<-tick.C
				events.Add("event " + strconv.Itoa(i) + strings.Repeat(".", tail))
			}
			tick.Stop()
			out.printf("sent %d", n)
		case "release":
			release <- struct{}{}
		case "cancel":
			cancel()
		case "die":
			Restore()
			Restore()
			os.Exit(7)
		}
	}
}

var errQuit = errors.New("quit")

func execute(ctx context.Context, line string, out *reporter) error {
	out.printf("exec %s", line)
	command, arg, _ := strings.Cut(line, " ")
	switch command {
	case "say":
		fmt.Println("said " + arg)
	case "wait":
		fmt.Println("waiting")
		select {
		case <-ctx.Done():
			fmt.Println("cancelled")
		case <-release:
		}
	case "ask":
		fmt.Println("name?")
		name, _ := bufio.NewReader(os.Stdin).ReadString('\r')
		fmt.Printf("hello %q\n", name)
	case "interrupt-after":
		interruptNextPrompt = true
	case "panic":
		panic("as ordered")
	case "quit":
		return errQuit
	case "nest":
		out.printf("nested %v", Run(ctx, Config{
			Prompt:   func() (string, int) { return "> ", 0 },
			Executor: execFunc(func(context.Context, string) error { return errQuit }),
			Complete: suggest, History: NewTypedLines(),
		}))
	}
	return nil
}

// suggest returns suggestions for the last word, or for a quoted plate.
func suggest(before string) (word string, all []Suggestion) {
	if strings.HasPrefix(before, "bang") {
		panic("no suggestions")
	}
	word = before[strings.LastIndex(before, " ")+1:]
	if strings.HasPrefix(before, "pick ") {
		return word, similar(word)
	}
	if strings.HasPrefix(before, "like ") {
		return word, matching(word, []Suggestion{{"I❤\ufe0fNY", "a heart"}, {"1\ufe0f\u20e3st", "a keycap"}, {"none", "no emoji"}})
	}
	if strings.Count(before, `"`)%2 == 1 {
		word = before[strings.LastIndex(before, `"`)+1:]
		return word, matching(word, []Suggestion{
			{`ABC 123"`, "in the lot"}, {`ABD 77"`, "in the lot"}, {`XYZ"`, "gone"},
		})
	}
	return word, matching(word, []Suggestion{
		{"enter", "a vehicle enters"}, {"exit", "a vehicle leaves"},
		{"gate", "one gate"}, {"gates", "all gates"}, {"help", "this list"},
		{"quit", "leave"}, {"read", "what is in the lot"}, {"say", "something"},
	})
}

func matching(prefix string, all []Suggestion) (some []Suggestion) {
	for _, s := range all {
		if strings.HasPrefix(s.Text, prefix) {
			some = append(some, s)
		}
	}
	return some
}

func notify(sig ...os.Signal) chan struct{} {
	signals, c := make(chan os.Signal, 1), make(chan struct{}, 1)
	signal.Notify(signals, sig...)
	go func() {
		for range signals {
			select {
			case c <- struct{}{}:
			default:
			}
		}
	}()
	return c
}
