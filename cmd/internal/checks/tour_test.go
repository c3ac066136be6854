package checks

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "correct the line numbers in the tour's links")

const tourPage = "docs/development/architecture.md"

// tourName matches a backticked name in the code tour. The name may link to a file, with an optional line range and
// title. A trailing arrow means that the named function calls the next one in the tour.
var tourName = regexp.MustCompile("\\[?`([\\w.]+)`" + `(?:\]\(\.\./\.\./([\w/]+\.go)(#L\d+(?:-L\d+)?)?(?: "([^"]+)")?\))?(\s+→)?`)

// The function names, calls and line numbers in architecture.md's code tour must match the source. A link's line range covers
// the whole function, unless the link has a title. In that case it covers the statement that starts with the title.
func TestTour(t *testing.T) {
	if !*update { // run alone under -update, which rewrites a page that other tests read
		t.Parallel()
	}
	page := readRepoFile(t, tourPage)
	_, tour, _ := strings.Cut(page, "### An entry reaches another prompt")
	tour, _, _ = strings.Cut(tour, "\n## ")

	files := token.NewFileSet()
	named := make(map[string]bool)
	var path string
	var caller *ast.FuncDecl // the previous function, if an arrow says that it calls the current one
	var corrections []string // pairs of old and new text
	for _, m := range tourName.FindAllStringSubmatch(tour, -1) {
		name, link, lines, title, isCaller := m[1], m[2], m[3], m[4], m[5] != ""
		if link != "" {
			path = link
		} else if caller == nil && !isCaller && (named[name] || !strings.Contains(name, ".")) {
			continue // a function that was checked earlier, or not a function at all
		}
		f := findFunction(t, files, path, name)
		if f == nil {
			t.Errorf("%s mentions %s, which is not in %s; update the name or the link", tourPage, name, path)
			caller = nil
			continue
		}
		named[name] = true
		if caller != nil && !calls(caller, f.Name.Name) {
			t.Errorf("%s says that %s calls %s, but it doesn't; update the chain of calls", tourPage, caller.Name, name)
		}
		if caller = nil; isCaller {
			caller = f
		}
		if lines == "" {
			continue
		}

		switch want := linkedLines(files, readRepoFile(t, path), f, title); {
		case want == "":
			t.Errorf("no statement of %s starts with %q; update that link's title in %s", name, title, tourPage)
		case lines == want:
		case *update:
			corrections = append(corrections, m[0], strings.Replace(m[0], lines, want, 1))
		default:
			t.Errorf("%s links %s to %s%s, want %s; to correct it, run: go test ./cmd/internal/checks -run TestTour -update",
				tourPage, name, path, lines, want)
		}
	}
	if len(corrections) > 0 {
		page = strings.NewReplacer(corrections...).Replace(page)
		if err := os.WriteFile(filepath.Join(repoRoot, tourPage), []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	overview := regexp.MustCompile(`(?m)^//\t.*$`).FindAllString(readRepoFile(t, "node/core/doc.go"), -1)
	names := regexp.MustCompile(`\w+\.\w+`).FindAllString(strings.Join(overview, " "), -1)
	if len(names) == 0 {
		t.Error("the comment of package core names no function")
	}
	for _, name := range names {
		if !named[strings.TrimPrefix(name, "gates.")] {
			t.Errorf("the comment of package core names %s, which the tour does not", name)
		}
	}
}

// linkedLines returns the URL fragment, such as "#L7-L9", for the first statement of f that starts with title, or for all
// of f if title is empty. It returns "" if there is no such statement. source is the content of f's file.
func linkedLines(files *token.FileSet, source string, f *ast.FuncDecl, title string) string {
	startsWithTitle := regexp.MustCompile(`^` + regexp.QuoteMeta(title) + `(\b|\W)`)
	for n := range ast.Preorder(f) {
		start, end := files.Position(n.Pos()), files.Position(n.End())
		if _, isStatement := n.(ast.Stmt); title != "" && !isStatement {
			continue
		}
		if !startsWithTitle.MatchString(source[start.Offset:]) {
			continue
		}
		if start.Line == end.Line {
			return fmt.Sprintf("#L%d", start.Line)
		}
		return fmt.Sprintf("#L%d-L%d", start.Line, end.Line)
	}
	return ""
}

// findFunction returns the declaration of name, such as "Decide" or "Store.Merge", in the file at path, or nil.
func findFunction(t *testing.T, files *token.FileSet, path, name string) *ast.FuncDecl {
	t.Helper()
	file, err := parser.ParseFile(files, filepath.Join(repoRoot, path), nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range file.Decls {
		f, ok := d.(*ast.FuncDecl)
		if !ok {
			continue
		}
		full := f.Name.Name
		if f.Recv != nil {
			receiver, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*"), "[")
			full = receiver + "." + full
		}
		if full == name {
			return f
		}
	}
	return nil
}

func calls(f *ast.FuncDecl, name string) bool {
	for n := range ast.Preorder(f.Body) {
		if call, ok := n.(*ast.CallExpr); ok && strings.HasSuffix("."+types.ExprString(call.Fun), "."+name) {
			return true
		}
	}
	return false
}
