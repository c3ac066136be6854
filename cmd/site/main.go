// Command site builds the web site on which a whole cluster runs in a browser tab. The site has only static files.
//
//	go run ./cmd/site        builds the site, serves it on this computer, and opens it in a browser
//	go run ./cmd/site DIR    writes the site to a directory, for any web server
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
	if len(args) > 1 || len(args) == 1 && (args[0] == "" || strings.HasPrefix(args[0], "-")) {
		fmt.Fprintln(os.Stderr, "usage: go run ./cmd/site [DIR]; with DIR, it writes the site there, and otherwise opens it in a browser")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	var err error
	if len(args) == 0 {
		err = buildAndServe(ctx)
	} else if err = build(ctx, args[0]); err == nil {
		fmt.Printf("the site is in %s; any web server can serve this directory\n", args[0])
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
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	address := "http://" + l.Addr().String() + "/"
	fmt.Printf("the site is at %s until you press Ctrl-C\n", address)
	host.OpenBrowser(settings.Env(os.Environ()), address)
	if err := server.Serve(l); ctx.Err() == nil {
		return err
	}
	return nil
}
