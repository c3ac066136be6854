//go:build js

// Command tab exposes [parking/cmd/internal/tab] to the site's JavaScript. cmd/site compiles it to WebAssembly, and
// cmd/site/static/run.js starts it.
package main

import (
	"context"
	"encoding/json"
	"syscall/js"
	"time"

	"parking/cmd/internal/tab"
	"parking/node/core/credential"
	"parking/repl"
)

func main() {
	time.Local = time.UTC             // a shared link must replay identically in every time zone
	credential.SkipPostQuantum = true // ML-KEM would double the cost of a handshake, and no traffic leaves the tab
	page := js.Global().Get("parkingPage")
	var setup tab.Setup
	if err := json.Unmarshal([]byte(page.Get("setup").String()), &setup); err != nil {
		page.Call("fail", repl.Plain(err))
		return
	}
	t, err := tab.New(setup, func(event []byte) { page.Call("receive", string(event)) })
	if err != nil {
		page.Call("fail", repl.Plain(err))
		return
	}
	inputs := make(chan tab.Input)
	page.Set("send", js.FuncOf(func(_ js.Value, args []js.Value) any {
		var in tab.Input
		if err := json.Unmarshal([]byte(args[0].String()), &in); err != nil {
			return nil // inputs can come from a corrupt link
		}
		inputs <- in
		return nil
	}))
	t.Run(context.Background(), inputs)
}
