package main

import (
	"bytes"
	"fmt"
	"html/template"
	"regexp"
	"strings"

	"parking/cmd/internal/exercise"
	"parking/cmd/internal/session"
	"parking/cmd/internal/slides"
)

var styleLink = regexp.MustCompile(`rel="stylesheet" href="`)

// tabLinks is what free play and the lessons add to the live page's head.
const tabLinks = `<link rel="stylesheet" href="tab.css">
<link rel="modulepreload" href="start.js">
`

// unstarted is what every page says until load.js replaces it, so it remains if no script runs at all. The style sheets
// hide it at first, in case load.js is merely slow.
const unstarted = `<noscript>This page needs JavaScript. Turn it on, or add allow-scripts to the frame around the page.</noscript>
<span>This page’s scripts haven’t started. If your connection is poor, wait or reload the page. Otherwise, ask whoever
published the site whether the server or a Content-Security-Policy blocks load.js.</span>`

// addPages generates play.html and one page per lesson. Each is the live page with its script tag replaced by tab.html.
func (s site) addPages() error {
	live := styleLink.ReplaceAllString(string(s["page/index.html"]), "${0}page/")
	live = strings.Replace(live, `<script type="module" src="main.js"></script>`, `{{template "tab.html" .}}`, 1)
	live = strings.Replace(live, "</title>", "{{with .Title}}: {{.}}{{end}}</title>", 1)
	live = strings.Replace(live, `<link rel="icon"`, tabLinks+`<link rel="icon"`, 1)
	delete(s, "page/index.html")
	functions := template.FuncMap{"bugOf": func(lesson int) string { return exercise.Of(lesson).Bug }}
	t := template.Must(template.New("page").Funcs(functions).Parse(live))
	if _, err := t.ParseFS(source, "tab.html"); err != nil {
		return err
	}
	lessons := session.Lessons()
	freePlay := session.Lesson{Script: new(session.Script)}
	for _, l := range append(lessons, freePlay) {
		name := fmt.Sprintf("lesson-%d.html", l.Number)
		if l.Number == 0 {
			name = "play.html"
		}
		var out bytes.Buffer
		err := t.Execute(&out, map[string]any{
			"Lessons":   lessons,
			"Number":    l.Number,
			"Next":      l.Number + 1,
			"IsLast":    l.Number == len(lessons),
			"Title":     l.Title,
			"Task":      toHTML(l.Task),
			"Reading":   toHTML(l.Reading),
			"Beginning": l.Beginning(),
			"Answer":    l.Answer,
		})
		if err != nil {
			return err
		}
		s[name] = out.Bytes()
	}
	return nil
}

// toHTML renders a lesson's Markdown, and protects its code from a browser's translation.
func toHTML(markdown string) template.HTML {
	return template.HTML(strings.ReplaceAll(slides.ToHTML(markdown), "<code", `<code translate="no"`))
}

// addUnstarted puts [unstarted] into every page's status box.
func (s site) addUnstarted() {
	const tag = `class="unstarted">`
	for name, content := range s {
		s[name] = bytes.Replace(content, []byte(tag), []byte(tag+unstarted), 1)
	}
}
