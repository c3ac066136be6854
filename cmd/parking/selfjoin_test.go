package main

import "testing"

// larry reuses its previous port without --bind, just as a script on a network takes 7946 when that is free.
func TestScriptDoesNotJoinItself(t *testing.T) {
	h := newHost(t)
	own, other := "127.0.0.1:"+freePort(t), "127.0.0.1:"+freePort(t)
	h.run("--sname", "larry", "--join", own, "--bind", own, "-c", "spaces")

	script := h.open(24, "--sname", "larry", "--join", own, "-c", "spaces")
	script.expect("cannot reach a node at " + own + ": only this process is listening there")
	script.expectExit(1)

	prompt := h.open(24, "--sname", "larry", "--join", own)
	prompt.expectPrompt("larry")
	prompt.send("quit\r")
	prompt.expectExit(0)

	h.open(24, "--sname", "gary", "--bind", other).expectPrompt("gary")
	h.run("--sname", "larry", "--join", own, "--join", other, "-c", "await members 2")
}
