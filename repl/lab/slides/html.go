package slides

import (
	"bytes"
	"fmt"
	"html"
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/extension"

	"parking/repl/lab/session"
)

// markdown converts the texts of lessons to HTML. It leaves out HTML inside the Markdown, and links with scripts.
var markdown = goldmark.New(goldmark.WithExtensions(extension.Table))

// ToHTML renders Markdown for the page. Links to other pages of the manual become plain text.
func ToHTML(source string) string {
	source = session.Link.ReplaceAllStringFunc(source, func(link string) string {
		if session.ExternalLink.MatchString(link) {
			return link
		}
		return session.Link.ReplaceAllString(link, "$1")
	})
	var out bytes.Buffer
	_ = markdown.Convert([]byte(source), &out) // writing to a buffer cannot fail
	return out.String()
}

// toInlineHTML renders one line of Markdown, without a paragraph around it.
func toInlineHTML(source string) string {
	return strings.TrimSuffix(strings.TrimPrefix(ToHTML(source), "<p>"), "</p>\n")
}

var backticks = regexp.MustCompile("`([^`]+)`")

// commentToHTML renders a comment of a session. It is plain text, in which backticks mark code.
func commentToHTML(comment string) string {
	return backticks.ReplaceAllString(html.EscapeString(comment), "<code>$1</code>")
}

// toPlainText removes the marks for code and emphasis from Markdown.
var toPlainText = strings.NewReplacer("`", "", "*", "").Replace

// renderHeadings returns a button for the beginning of a lesson, and one for each heading. Its value is the number of the slide.
func renderHeadings(scenes []session.Scene) string {
	buttons := `<button value="1">The beginning</button>`
	slide := 1
	for _, c := range scenes {
		if c.Explanation != "" && c.Heading() != "" {
			buttons += fmt.Sprintf(`<button value="%d">%s</button>`, slide, html.EscapeString(toPlainText(c.Heading())))
		}
		if c.Waits() {
			slide++
		}
	}
	return buttons
}

// renderChoices returns a button for each answer to a question, or a field for the reader's own words.
func renderChoices(q *session.Question) string {
	if len(q.Choices) == 0 {
		return `<input aria-label="Your prediction" placeholder="your prediction, in your own words" autocomplete="off">`
	}
	var out strings.Builder
	for i, c := range q.Choices {
		fmt.Fprintf(&out, `<button value="%d"><span>%s</span></button>`, i+1, toInlineHTML(c.Text))
	}
	return out.String()
}
