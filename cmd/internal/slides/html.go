package slides

import (
	"bytes"
	"fmt"
	"html"
	"regexp"
	"strings"

	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	markdownhtml "github.com/yuin/goldmark/v2/renderer/html"

	"parking/cmd/internal/session"
)

var (
	markdown = parser.New(parser.WithExtensions(extension.NewTableParser()))
	// renderer keeps goldmark's safe defaults, which drop raw HTML and script URLs.
	renderer = markdownhtml.New(markdownhtml.WithExtensions(extension.NewTableHTMLRenderer()))
)

// ToHTML renders Markdown for the live page. Relative links, which point into the manual, become plain text.
func ToHTML(source string) string {
	source = session.Link.ReplaceAllStringFunc(source, func(link string) string {
		if session.ExternalLink.MatchString(link) {
			return link
		}
		return session.Link.ReplaceAllString(link, "$1")
	})
	var out bytes.Buffer
	text := []byte(source)
	_ = renderer.Render(&out, text, markdown.Parse(text)) // writing to a buffer cannot fail
	return out.String()
}

// toInlineHTML is like ToHTML but omits the enclosing <p>.
func toInlineHTML(source string) string {
	return strings.TrimSuffix(strings.TrimPrefix(ToHTML(source), "<p>"), "</p>\n")
}

var backticks = regexp.MustCompile("`([^`]+)`")

// commentToHTML renders a session's commentary, in which backticks are the only markup.
func commentToHTML(comment string) string {
	return backticks.ReplaceAllString(html.EscapeString(comment), "<code>$1</code>")
}

var toPlainText = strings.NewReplacer("`", "", "*", "").Replace

// renderHeadings renders a lesson's table of contents as buttons, whose values are arguments for [Presentation.SkipTo].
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

// renderChoices renders one button per choice, or an input field for a free-text question.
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
