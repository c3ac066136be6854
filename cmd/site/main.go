// Command site builds the static website that runs a whole cluster in a browser tab. See docs/site.md for its features.
//
//	go run ./cmd/site        build the site, serve it locally and open a browser
//	go run ./cmd/site DIR    write the site and its licences to DIR, for any web server
//
// Start with build.go. It compiles cmd/tab ("the program") to WebAssembly and bundles it with the live page. In the
// browser, cmd/internal/tab stands in for the live page's server.
//
// Runs are deterministic. Under WebAssembly, Go is single-threaded and gets its time, timers and random numbers from
// JavaScript, where clock.js replaces all three. Its virtual clock jumps from timer to timer, so a busy machine can't
// make a node look dead. To rewind, the page replays the same seed and inputs from the start.
//
// # Loading and updates
//
//   - versions.go appends ?v=BUILD to the address of every script and style sheet, so they are safe to cache.
//   - load.js loads each page's main script, and finds the cause if the page can't start.
//   - download.js caches the program once it has compiled, and refetches a corrupt copy.
//   - offline.js caches the whole site. It serves scripts from its copy, but asks the server for pages first.
//
// A tab that is open during an update may get newer scripts, so keep the messages between pages and workers compatible.
//
// # Free play and lessons (static)
//
//   - worker.js and run.js run the program in a web worker at the chosen speed.
//   - tab.js and cluster.js connect the live page's scripts to the worker.
//   - start.js, visit.js and link.js pick the initial run, and save runs in the browser history or a link.
//   - scenario.js, progress.js and started.js hold what start.js shares with the scripts that it loads.
//   - advice.js suggests what to try next, and difference.js sums up how two runs differ.
//   - rounds/ selects the network messages to draw for each subject, such as elections or gossip.
//   - rpc.js describes Raft messages in the paper's terms.
//
// # The story (static/story)
//
//   - steps.js defines each step's commands, wait conditions and text.
//   - recorder.js and worker.js run the steps and send their frames to the page.
//   - scene.js reduces events and messages to a picture, which is a plain object.
//   - drawing.js and drawing.css render a picture as SVG and describe it for screen readers.
//   - main.js, theme.css and story.css display the step that the URL selects.
//
// The first step is prerendered in static/index.html, so that it appears before any script loads. Regenerate it after
// changing that step or the drawing (add SEEDS=20 to test more seeds):
//
//	go run ./cmd/site DIR
//	SITE=DIR UPDATE=1 node --test cmd/internal/e2e/testdata/story.test.mjs
//
// # Write your own merge (static/write)
//
// write.html searches for a counterexample to a learner's CRDT. It doesn't use the program.
//
//   - tasks.js lists the tasks, each with broken starter code and a solution.
//   - attack.js drives the search. search.js tries every short sequence of operations and stories.js some long ones,
//     both on the replicas defined in replicas.js.
//   - tell.js narrates the first counterexample, and laws.js identifies the law that the merge breaks.
//   - code.js runs the learner's functions and explains their errors.
//   - main.js and worker.js run the search in a web worker; report.js and film.js show the result.
package main

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"parking/cmd/internal/host"
	"parking/repl"
	"parking/repl/settings"
)

// defaultAddress is tried first. If its port is taken, the next free one is used.
const defaultAddress = "127.0.0.1:4400"

func main() {
	args := os.Args[1:]
	hasDir := len(args) == 1 && args[0] != "" && !strings.HasPrefix(args[0], "-")
	if len(args) > 0 && !hasDir {
		fmt.Fprintln(os.Stderr, "usage: go run ./cmd/site [DIR] (writes the site to DIR, or opens it in a browser if you omit DIR)")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	var err error
	if hasDir {
		err = build(ctx, args[0])
		if err == nil {
			fmt.Printf("the site is in %s; you can host it on any web server\n", args[0])
		}
	} else {
		err = buildAndServe(ctx)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "site:", repl.Plain(err))
		os.Exit(1)
	}
}

// buildAndServe serves a temporary build of the site until ctx is done.
func buildAndServe(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "parking-site-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := build(ctx, dir); err != nil {
		return err
	}
	l, err := host.ListenUI(netip.MustParseAddrPort(defaultAddress), true)
	if err != nil {
		return err
	}
	server := &http.Server{Handler: http.FileServer(http.Dir(dir)), ReadHeaderTimeout: 10 * time.Second}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	address := "http://" + l.Addr().String() + "/"
	fmt.Printf("the site is at %s until you press Ctrl-C\n", address)
	host.OpenBrowser(settings.Env(os.Environ()), address)
	err = server.Serve(l)
	if ctx.Err() != nil {
		return nil
	}
	return err
}
