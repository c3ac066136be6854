package demo

import (
	"regexp"
	"slices"
	"strings"

	"parking/cmd/internal/session"
	"parking/repl"
)

// codeColor highlights inline code. It differs from every node's colour.
const codeColor repl.Color = 67

var (
	listMarker = regexp.MustCompile(`^(?:-|\d+\.) `)
	emphasis   = regexp.MustCompile(`\*{1,2}([^*]+)\*{1,2}`)
)

// renderMarkdown renders one Markdown block for the terminal, followed by a blank line. It supports only the subset that
// lessons use, so no nested lists, for example. Without color, inline code keeps its backticks, but the caller still
// has to strip the escapes for bold. Code is flush left, so that it can be pasted into a session, where indentation matters.
func renderMarkdown(markdown string, width int, color bool) string {
	lines := strings.Split(strings.Trim(markdown, "\n"), "\n")
	switch {
	case strings.HasPrefix(lines[0], "```"):
		return strings.Join(lines[1:len(lines)-1], "\n") + "\n\n"
	case strings.HasPrefix(lines[0], "    "): // indented code block
		for i, line := range lines {
			lines[i] = strings.TrimPrefix(line, "    ")
		}
		return strings.Join(lines, "\n") + "\n\n"
	case strings.HasPrefix(lines[0], "#"):
		return session.Bold(renderSpans(strings.TrimLeft(lines[0], "# "), color)) + "\n\n"
	case strings.HasPrefix(lines[0], "|"):
		var rows [][]string
		for _, line := range slices.Delete(lines, 1, 2) { // skip the delimiter row
			cells := strings.Split(strings.Trim(line, "|"), "|")
			for i, cell := range cells {
				cells[i] = renderSpans(strings.TrimSpace(cell), color)
			}
			rows = append(rows, cells)
		}
		return repl.Options{Width: width, Color: color}.RenderTable(rows[0], rows[1:]) + "\n"
	}
	var items []string // a paragraph is treated as a one-item list
	for _, line := range lines {
		if len(items) == 0 || listMarker.MatchString(line) {
			items = append(items, line)
		} else {
			items[len(items)-1] += " " + strings.TrimSpace(line)
		}
	}
	for i, item := range items {
		mark := listMarker.FindString(item)
		items[i] = mark + repl.Wrap(renderSpans(item[len(mark):], color), len(mark), width) + "\n"
	}
	return strings.Join(items, "") + "\n"
}

// renderSpans renders inline code, emphasis and links. Only external links keep their URL.
func renderSpans(markdown string, color bool) string {
	markdown = session.ExternalLink.ReplaceAllString(markdown, "$1 ($2)")
	markdown = session.Link.ReplaceAllString(markdown, "$1")
	parts := strings.Split(markdown, "`")
	for i, part := range parts {
		switch {
		case i%2 == 0:
			parts[i] = emphasis.ReplaceAllString(part, session.Bold("$1"))
		case color:
			parts[i] = codeColor.Paint(part)
		default:
			parts[i] = "`" + part + "`"
		}
	}
	return strings.Join(parts, "")
}
