package checks

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// tourName matches a name in backticks, an optional link to a file and its lines, and an optional arrow.
var tourName = regexp.MustCompile("\\[?`([\\w.]+)`(?:\\]\\(\\.\\./\\.\\./([\\w/]+\\.go)(?:#L(\\d+)(?:-L(\\d+))?)?\\))?(\\s+→)?")

// The tour in docs/development/architecture.md names functions that exist, calls that happen, and lines of mini that are
// in the named function.
func TestTour(t *testing.T) {
	t.Parallel()
	_, tour, _ := strings.Cut(readRepoFile(t, "docs/development/architecture.md"), "### An entry reaches another prompt")
	tour, _, _ = strings.Cut(tour, "\n## ")
	files := token.NewFileSet()
	named := make(map[string]bool)
	var path string
	var caller *ast.FuncDecl // the function before an arrow
	for _, m := range tourName.FindAllStringSubmatch(tour, -1) {
		name, link, first, last, isCaller := m[1], m[2], m[3], m[4], m[5] != ""
		if link != "" {
			path = link
		} else if caller == nil && !isCaller && (named[name] || !strings.Contains(name, ".")) {
			continue // a mention of an earlier stop, or no function
		}
		f := findFunction(t, files, path, name)
		if f == nil {
			t.Errorf("the tour names %s, which %s does not have", name, path)
			caller = nil
			continue
		}
		named[name] = true
		if caller != nil && !calls(caller, f.Name.Name) {
			t.Errorf("the tour says that %s calls %s", caller.Name, name)
		}
		for _, number := range []string{first, last} {
			line, err := strconv.Atoi(number)
			if err == nil && (line < files.Position(f.Pos()).Line || line > files.Position(f.End()).Line) {
				t.Errorf("the tour links to line %d of %s, which is not in %s", line, path, name)
			}
		}
		if caller = nil; isCaller {
			caller = f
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

// findFunction returns the function with a name such as "Decide" or "Store.Merge" in a file, or nil.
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

// calls reports whether f calls a function or a method with this name.
func calls(f *ast.FuncDecl, name string) bool {
	for n := range ast.Preorder(f.Body) {
		if call, ok := n.(*ast.CallExpr); ok && strings.HasSuffix("."+types.ExprString(call.Fun), "."+name) {
			return true
		}
	}
	return false
}
