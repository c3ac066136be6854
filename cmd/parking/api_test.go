package main

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// offered lists the packages that make up the public Go API.
var offered = []string{"lot", "lot/crdt", "gates", "node", "node/core", "node/cookie", "node/member"}

// pinned lists packages that are only partly public: programs import them to fill in a node.Config or name a result type.
// Their import paths must not change, and types that the public API exposes must keep their names. The rest may change.
var pinned = []string{"node/event", "node/disk", "node/lab/fault", "node/lab/history", "node/lab/verdict", "node/lab/watch"}

// needed lists names in the pinned packages that aren't reachable from the public API. Programs use them anyway, so
// they must not change.
var needed = []string{"event.On", "disk.Dir", "disk.OpenDir", "disk.Memory", "history.Dir", "history.NewDir", "history.Memory"}

var writeAPI = flag.String("write-api", "", "write the present Go API to testdata/api/`RELEASE`.txt")

// Programs written for the releases in testdata/api must still compile, so nothing they can reach may be removed or
// changed. To add a release, run this in its tree:
//
//	go test ./cmd/parking -run TestProgramsForReleases -write-api RELEASE
//
// Don't update these files when a type is renamed or moved; they record the names as released. If this test passes in a
// new release's tree, that release's file supersedes the earlier ones, and you can delete them.
func TestProgramsForReleases(t *testing.T) {
	present := listAPI(loadPackages(t))
	if *writeAPI != "" {
		text := "# The Go API of the release " + *writeAPI + ". TestProgramsForReleases has written this file; do not edit it.\n"
		if err := os.WriteFile(filepath.Join("testdata", "api", *writeAPI+".txt"), []byte(text+present.String()), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	files, _ := filepath.Glob(filepath.Join("testdata", "api", "*.txt"))
	if len(files) == 0 {
		t.Fatal("testdata/api lists no release")
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range breaks(parseListing(string(text)), present) {
			t.Errorf("the API is no longer compatible with the release in %s: %s", file, b)
		}
	}
}

// The breaks function must report incompatible API changes and allow compatible ones. Each case is a list of
// strings.NewReplacer arguments that edit the source below.
func TestBreaks(t *testing.T) {
	const source = `package lot
		const Max = 4
		var Default hidden
		type inner struct{ Depth int }
		type hidden struct{ inner; Size int; _ int }
		func (hidden) Get(a, b int) (_ []byte) { return }
		func (*hidden) Set(<-chan [16]byte, ...string) {}
		type Store interface{ Put(hidden) }
		type Box[E any] struct{ Content E }
		func Open() (_ Box[hidden]) { return }
		// more`
	list := func(source string) listing {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "", source, 0)
		if err != nil {
			t.Fatal(err)
		}
		p, err := new(types.Config).Check("parking/lot", files, []*ast.File{file}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return parseListing(listAPI([]*types.Package{p}, nil).String())
	}
	release := list(source)
	for isBreak, cases := range map[bool][][]string{
		false: {
			{"hidden", "renamed"},
			{"a, b int", "c int, d int", "[]byte", "[]uint8"},
			{"// more", "func New() {}; func (hidden) More() {}", "_ int", "Extra int"},
			{"(*hidden)", "(hidden)"},
			{"inner;", "Depth int;"},
			{"type Store ", "type Store = store; type store "},
		},
		true: {
			{"Open", "open"}, {"Max = 4", "Max = 5"}, {"Max = 4", "Max int = 4"}, {"const Max", "var Max"},
			{"Size int", "size int"}, {"Size int", "Size uint"}, {"Depth", "depth"}, {"_ int", "_ []int"},
			{"Size int;", "", "Depth int", "Depth, Size int"},
			{"_ int", "other", "// more", "type other struct{ Depth int }"},
			{"Set(", "set("}, {"(hidden) Get", "(*hidden) Get"}, {"a, b int", "a int"},
			{"...string", "[]string"}, {"<-chan", "chan<-"}, {"[16]", "[32]"},
			{"Put(hidden)", "Put(hidden); Close()"}, {"Put(hidden)", "Put(hidden); sealed()"}, {"Put(hidden)", ""},
			{"E any", "E comparable"}, {"Content E", "Content *E"},
			{"Box[hidden]", "Box[twin]", "// more", "type twin struct{ hidden }"},
		},
	} {
		for _, pairs := range cases {
			changed := strings.NewReplacer(pairs...).Replace(source)
			if found := breaks(release, list(changed)); changed == source || len(found) > 0 != isBreak {
				t.Errorf("%q: want a break: %v; found %q", pairs, isBreak, found)
			}
		}
	}
}

// A listing describes an API. It has a key for each package ("package parking/lot") and type ("type parking/lot.Spaces"). The
// value maps member names to declarations, such as "field int" or "method func(string) error".
type listing map[string]map[string]string

// String formats l as in testdata/api: a paragraph per package or type, and an indented line per member.
func (l listing) String() string {
	var b strings.Builder
	for _, owner := range slices.Sorted(maps.Keys(l)) {
		fmt.Fprintf(&b, "\n%s\n", owner)
		for _, name := range slices.Sorted(maps.Keys(l[owner])) {
			fmt.Fprintf(&b, "\t%s %s\n", name, l[owner][name])
		}
	}
	return b.String()
}

func parseListing(text string) listing {
	l, members := make(listing), make(map[string]string)
	for line := range strings.Lines(text) {
		switch line = strings.TrimRight(line, "\r\n"); {
		case strings.HasPrefix(line, "\t"):
			name, declaration, _ := strings.Cut(line[1:], " ")
			members[name] = declaration
		case line != "" && line[0] != '#':
			members = make(map[string]string)
			l[line] = members
		}
	}
	return l
}

var ownType = regexp.MustCompile(`\bparking/[\w/]+\.\w+`)

// stronger maps a kind of member to one that can replace it without breaking programs.
var stronger = map[string]string{"promoted-field": "field", "pointer-method": "method"}

// breaks returns the incompatible changes between a released API and the current one. It pairs old and new types by where
// they appear in declarations, so a type may be renamed as long as the same new type (its successor) replaces it everywhere.
func breaks(release, present listing) (found []string) {
	successors := make(map[string]string)
	var compare func(owner, successor string)
	compare = func(owner, successor string) {
		successors[owner] = successor
		for _, name := range slices.Sorted(maps.Keys(release[owner])) {
			was := release[owner][name]
			is, exists := present[successor][name]
			if !exists {
				found = append(found, fmt.Sprintf("%s has lost %s %s", owner, name, was))
				continue
			}
			kind, rest, _ := strings.Cut(ownType.ReplaceAllString(was, "\x00"), " ")
			isKind, isRest, _ := strings.Cut(ownType.ReplaceAllString(is, "\x00"), " ")
			if isKind != kind && isKind != stronger[kind] || isRest != rest {
				found = append(found, fmt.Sprintf("%s: %s has changed from %q to %q", owner, name, was, is))
				continue
			}
			before, after := ownType.FindAllString(was, -1), ownType.FindAllString(is, -1)
			for i := range before {
				switch known := successors["type "+before[i]]; known {
				case "":
					compare("type "+before[i], "type "+after[i])
				case "type " + after[i]:
				default:
					found = append(found, fmt.Sprintf("%s: %s has %s for %s, elsewhere %s", owner, name, after[i], before[i], known))
				}
			}
		}
	}
	owners := slices.Sorted(maps.Keys(release))
	for _, owner := range owners {
		if strings.HasPrefix(owner, "package ") {
			compare(owner, owner)
		}
	}
	for _, owner := range owners {
		if len(found) == 0 && successors[owner] == "" { // an unreachable type means the file was edited by hand
			found = append(found, "no package leads to "+owner)
		}
	}
	return found
}
