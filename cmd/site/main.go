// Command site builds the web site on which a whole cluster runs in a browser tab. The site has only static files.
//
//	go run ./cmd/site        builds the site, serves it on this computer, and opens it in a browser
//	go run ./cmd/site DIR    writes the site and its licences to a directory, for any web server
//
// docs/site.md describes the site. Its program is cmd/tab, in which repl/lab/tab replaces the server of the live page: it
// runs the nodes on a network in memory, and decrypts their messages to describe them.
//
// Go in WebAssembly has one thread, and gets its time, timers and random numbers from the browser. clock.js replaces all
// three, and its clock jumps from one timer to the next. So even on a busy computer, no node looks dead, and the same seed
// and inputs give the same run. To go back, the page repeats the run from its beginning.
//
// The scripts are in static:
//
//   - worker.js and run.js run the program in a web worker, at the chosen speed and with the clock of clock.js.
//   - tab.js and cluster.js connect the scripts of the live page to the worker, in place of a server.
//   - start.js, visit.js and link.js find the first run, and store a run in the browser's history or in a link.
//   - advice.js derives the next suggestion from a run, and difference.js the sentence that compares two runs.
//   - rounds has, for each subject, the choice among the messages that only a tab can see.
//   - rpc.js describes Raft's messages in the terms of the paper.
//   - download.js stores the program only after it has compiled, and downloads it again if a cached copy is damaged.
//   - offline.js stores the whole site, and serves each page with and without .html, because some hosts redirect.
//
// The scripts of the story are in static/story:
//
//   - steps.js has the commands, the conditions that the story awaits, and the texts.
//   - recorder.js and worker.js play the steps on the nodes, and send the page each step with its frames.
//   - scene.js turns the events and messages of the nodes into a picture, which is a plain object.
//   - drawing.js and drawing.css draw a picture as SVG, and describe it for screen readers.
//   - main.js, theme.css and story.css show the step that the address names.
//
// static/index.html contains the first step, so that it appears before any script has loaded. After a change to that step
// or to the drawing, write it anew. With SEEDS=20, the test tries more seeds.
//
//	go run ./cmd/site DIR
//	SITE=DIR UPDATE=1 node --test scripts/e2e/testdata/story.test.mjs
//
// The scripts of write.html, which attacks a learner's merge, are in static/write. They do not use the program.
//
//   - tasks.js has the tasks, each with wrong code and an answer.
//   - attack.js begins an attack. On the replicas of replicas.js, search.js tries all short stories, and stories.js some long ones.
//   - tell.js tells the first story that fails, and laws.js finds the law that its merge breaks.
//   - code.js runs the learner's functions, and explains why it cannot.
//   - main.js and worker.js run the attack in a web worker, and report.js and film.js show its result.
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

	"parking/repl"
	"parking/repl/host"
	"parking/repl/settings"
)

// defaultAddress is where the command serves the site. If the port is in use, it takes the next free one.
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

// buildAndServe builds the site in a temporary directory, and serves it until ctx ends.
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
