package tab

import (
	"cmp"
	"context"

	"parking/repl"
	"parking/repl/lab/session"
)

// pauseNote explains why a session with the command pause may give other answers in a tab.
const pauseNote = "(A browser tab cannot stop one node. So here, pause cuts all its connections, and the node goes on alone.)"

// playLesson plays the lesson at the pace of its reader.
func (t *Tab) playLesson(ctx context.Context, options session.Options) {
	var command string
	options.Show = func(ctx context.Context, c session.Scene) error {
		command = cmp.Or(c.Command, command)
		if c.Answer != "" && repl.Parse(command).Name() == "pause" {
			c.Answer += pauseNote
		}
		return t.slides.Show(ctx, c)
	}
	report := session.Play(ctx, options, t.lesson.Script, t.nodes, t.nodes.ledger)
	t.slides.Finish(report, len(t.nodes.Running()) > 0, "")
}
