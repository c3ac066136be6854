package repl

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"parking/lot"
	"parking/node/cookie"
	"parking/node/cookie/rotation"
	"parking/repl/safefile"
	"parking/repl/spelling"
)

var cookieCommand = &Command{
	Name:    "cookie",
	Args:    "[rotate [FILE] | accept [FILE]]",
	Help:    "show or change the cookie",
	Example: "cookie rotate",
	More: `"rotate" gives all nodes a new cookie while they run: a random one, or the one in FILE. Each node writes it ` +
		"into its cookie file, and keeps the old one beside it, with the suffix .bak. If a node got its cookie from a flag " +
		`or a variable, the answer names this node, because you must change the cookie there yourself. ` +
		`"accept" is for a node that was away during a rotation: it reads the ` +
		"new cookie from FILE, or from its own cookie file, and joins again. parking never prints the cookie.",
	group:         manageNodes,
	maxArgs:       2,
	suggest:       suggestCookie,
	run:           manageCookie,
	runAtTerminal: resolveCookieFile,
}

var cookieVerbs = []string{"rotate", "accept"}

// namesCookieFile reports whether the line makes its node read a cookie from a file of the user's choice.
func (l CommandLine) namesCookieFile() bool {
	return l.Name() == "cookie" && len(l.Args) == 2 && slices.Contains(cookieVerbs, l.Args[0])
}

// resolveCookieFile is the terminal side of "cookie". It makes FILE absolute before forwarding the line, because the
// node shares the terminal's machine but not necessarily its working directory.
func resolveCookieFile(c *call) (answer, error) {
	s := c.shell
	line := c.CommandLine
	if line.namesCookieFile() && !filepath.IsAbs(c.Args[1]) {
		path, err := s.expandHome(c.Args[1], c.lastArgQuoted())
		if err == nil {
			path, err = filepath.Abs(path)
		}
		if err == nil {
			_, err = os.Stat(path)
		}
		if err != nil { // don't echo FILE, in case the user typed the cookie itself
			return answer{}, lot.Refuse(lot.Usage, "cannot read the new cookie: %v; "+
				"give its whole path, as in /run/secrets/cookie, and never the cookie itself", safefile.Cause(err))
		}
		line = Parse("cookie " + c.Args[0] + " " + Quote(path))
	}
	return answer{}, s.Session.Exec(c.ctx, line, s.Options, s.Out, s.Remarks)
}

func manageCookie(c *call) (answer, error) {
	if len(c.Args) == 0 {
		return showCookie(c)
	}
	verb := c.Args[0]
	text := ""
	if !slices.Contains(cookieVerbs, verb) {
		return answer{}, lot.Refuse(lot.Usage, "unknown cookie command %.40s; %s", spelling.Printable(verb),
			spelling.DidYouMean(verb, cookieVerbs, `there are "cookie", "cookie rotate [FILE]" and "cookie accept [FILE]"`))
	}
	if len(c.Args) == 2 {
		// A cookie typed on the command line would end up in the history, so it must come from a file.
		path := c.Args[1]
		var err error
		if text, err = cookie.Read(path); err != nil {
			return answer{}, lot.Refuse(lot.Usage, "%s", Plain(err))
		}
		if problem := cookie.Caution(text); problem != "" {
			c.printRemark("warning: the cookie in %s %s", spelling.Printable(path), problem)
		}
	}
	if verb == "accept" {
		return acceptCookie(c, text)
	}
	return rotateCookie(c, text)
}

func showCookie(c *call) (answer, error) {
	k, err := c.node.Cookie(c.ctx)
	if err != nil {
		return answer{}, err
	}
	warnIf := func(value, format string) string {
		if value == "" {
			return ""
		}
		return c.paintWarning(fmt.Sprintf(format, value))
	}
	text := Line(c.Width, "cookie "+k.Fingerprint, "from "+k.Source,
		warnIf(k.Staged, "staged: %s"), warnIf(k.Former, "accepted still: %s"), warnIf(k.Rotating, "%s is rotating it"))
	document := object{
		{"fingerprint", k.Fingerprint},
		{"accepted", k.Accepted},
		{"staged", k.Staged},
		{"former", k.Former},
		{"source", k.Source},
		{"rotating", k.Rotating},
	}
	return answer{document, text + "\n"}, nil
}

func rotateCookie(c *call, text string) (answer, error) {
	r, err := c.node.RotateCookie(c.ctx, text)
	if err != nil {
		return answer{}, err
	}
	rows := mapSlice(r.Nodes, func(n rotation.NodeResult) []cell {
		state := "rotated"
		todo := todoAfterRotation(r, n)
		switch {
		case n.Away:
			state = "away"
		case !n.Turned:
			state = "missed"
		}
		next := "with it, from " + spelling.Printable(n.Source)
		if todo != "" {
			next = c.paintWarning(spelling.Printable(todo))
		}
		return []cell{
			{field{"node", n.Node}, "NODE", c.paintNode(n.Node)},
			plainCell("state", state, "STATE"),
			{field: field{"kept", n.Kept}},
			{field: field{"source", n.Source}},
			{field{"todo", todo}, "NEXT START", next},
		}
	})
	list := c.answerList("nodes", rows)
	fields := append(object{{"from", r.From}, {"to", r.To}}, list.document...)
	a, err := c.answerWith(fields, nil, "the cookie %s is in use, and %s is refused", r.To, r.From)
	a.text += list.text
	return a, err
}

// todoAfterRotation returns any manual step needed for n to use the new cookie and keep it across a restart.
func todoAfterRotation(r rotation.Result, n rotation.NodeResult) string {
	source := "" // where the user can find the new cookie
	if i := slices.IndexFunc(r.Nodes, func(o rotation.NodeResult) bool { return o.Turned && o.Kept }); i >= 0 {
		source = fmt.Sprintf("; %s has it in %s", r.Nodes[i].Node, r.Nodes[i].Source)
	}
	switch {
	case n.Turned && n.Kept:
		return ""
	case n.Turned:
		return n.Why + source
	case n.Away:
		return `when it is back: "cookie accept FILE" at its prompt, or start it with the new cookie` + source
	}
	return "it switches by itself if it has received the new cookie and returns within ten minutes; " +
		`otherwise type "cookie accept FILE" at its prompt, or start it with the new cookie` + source
}

func acceptCookie(c *call, text string) (answer, error) {
	fingerprint, unsaved, err := c.node.AcceptCookie(c.ctx, text)
	todo := ""
	if err == nil && unsaved != nil {
		todo = "the next start needs the new cookie: " + Plain(unsaved)
	}
	if todo != "" && c.Format != JSON {
		c.printRemark("warning: %s", todo)
	}
	fields := object{{"fingerprint", fingerprint}, {"kept", unsaved == nil}, {"todo", todo}}
	return c.answerWith(fields, err, "%s has the cookie %s", c.node.Name(), fingerprint)
}
