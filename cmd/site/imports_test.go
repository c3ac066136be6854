package main

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// In a cycle, whether a module's imports are initialized depends on which module was loaded first. A call of import() counts,
// too: if it is awaited at the top level, a cycle deadlocks. The site includes the live page's scripts, as page/.
func TestImportsHaveNoCycle(t *testing.T) {
	s := newSite(t)
	specifier := regexp.MustCompile(`\b(?:from|import)\s*\(?['"](\.[\w./-]+\.js)`)
	comment := regexp.MustCompile(`(?s)/\*\*.*?\*/`) // JSDoc imports only types
	imports := make(map[string][]string)
	for name, content := range s {
		for _, match := range specifier.FindAllSubmatch(comment.ReplaceAll(content, nil), -1) {
			imports[name] = append(imports[name], path.Join(path.Dir(name), string(match[1])))
		}
	}
	if len(imports) < 50 {
		t.Fatalf("found imports in %d scripts, want at least 50", len(imports))
	}

	visited := make(map[string]bool)
	var visit func(name string, importers []string)
	visit = func(name string, importers []string) {
		chain := append(slices.Clone(importers), name)
		if i := slices.Index(importers, name); i >= 0 {
			t.Errorf("import cycle: %s", strings.Join(chain[i:], " -> "))
		}
		if visited[name] {
			return
		}
		visited[name] = true
		for _, imported := range imports[name] {
			visit(imported, chain)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(imports)) {
		visit(name, nil)
	}
}
