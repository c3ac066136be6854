package main

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"iter"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// loadPackages reads the offered and the pinned packages from the compiler's export data.
func loadPackages(t *testing.T) (offeredPackages, pinnedPackages []*types.Package) {
	list := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}}\t{{.Export}}\t{{.Dir}}")
	for _, path := range slices.Concat(offered, pinned) {
		list.Args = append(list.Args, "parking/"+path)
	}
	var stderr strings.Builder
	list.Stderr = &stderr
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v: %s", err, &stderr)
	}
	exports := make(map[string]string)
	for line := range strings.Lines(string(out)) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		exports[fields[0]] = fields[1]
		// Read the directory so that "go test" discards its cached result when the package changes. The test binary
		// itself might not change, since the linker drops unused methods.
		os.ReadDir(fields[2])
	}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	load := func(paths []string) (all []*types.Package) {
		for _, path := range paths {
			p, err := from.Import("parking/" + path)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, p)
		}
		return all
	}
	return load(offered), load(pinned)
}

// listAPI lists the public (offered) packages' exported names, and every type in this module that is reachable from them. For
// the partly public (pinned) packages, it lists only the reachable types, their constants and the names in [needed].
func listAPI(offered, pinned []*types.Package) listing {
	l := make(listing)
	for _, p := range offered {
		l.addPackage(p, func(types.Object) bool { return true })
	}
	for _, p := range pinned {
		l.addPackage(p, func(o types.Object) bool {
			named, isNamed := types.Unalias(o.Type()).(*types.Named)
			_, isVar := o.(*types.Var)
			return isNamed && !isVar && l["type "+qualified(named)] != nil || slices.Contains(needed, p.Name()+"."+o.Name())
		})
	}
	return l
}

func qualified(t *types.Named) string {
	if t.Obj().Pkg() == nil {
		return t.Obj().Name() // a predeclared type: error or comparable
	}
	return t.Obj().Pkg().Path() + "." + t.Obj().Name()
}

func (l listing) addPackage(p *types.Package, isWanted func(types.Object) bool) {
	members := make(map[string]string)
	l["package "+p.Path()] = members
	for _, name := range p.Scope().Names() {
		o := p.Scope().Lookup(name)
		if !o.Exported() || !isWanted(o) {
			continue
		}
		switch o := o.(type) {
		case *types.Const:
			members[name] = "const " + l.spell(o.Type()) + " = " + o.Val().ExactString()
		case *types.Var:
			members[name] = "var " + l.spell(o.Type())
		case *types.TypeName:
			members[name] = "type " + l.spell(o.Type())
		case *types.Func:
			members[name] = l.spell(o.Type())
		}
	}
}

// addType adds t and its members to l. Lowercase keys, such as "underlying", describe the type itself rather than a member.
func (l listing) addType(t *types.Named) {
	owner := "type " + qualified(t)
	if l[owner] != nil {
		return
	}
	members := make(map[string]string)
	l[owner] = members
	if t.TypeParams().Len() > 0 {
		members["parameters"] = l.spellTypeParams(t.TypeParams())
	}
	if types.Comparable(t) {
		members["supports"] = "=="
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		members["underlying"] = "struct"
		for _, name := range fieldNames(u, make(map[*types.Struct]bool)) {
			// LookupFieldOrMethod weeds out promoted fields that are shadowed or ambiguous.
			if o, path, _ := types.LookupFieldOrMethod(t, true, nil, name); len(path) == 1 && o != nil {
				members[name] = "field " + l.spell(o.Type())
			} else if o != nil {
				members[name] = "promoted-field " + l.spell(o.Type())
			}
		}
	case *types.Interface:
		// Record the full set of method names, because adding a method breaks programs that implement the interface.
		var names []string
		for m := range u.Methods() {
			if m.Exported() {
				names = append(names, m.Name())
			} else {
				names = append(names, "unexported")
			}
		}
		slices.Sort(names)
		members["underlying"] = "interface{" + strings.Join(slices.Compact(names), "; ") + "}"
		if !u.IsMethodSet() {
			members["underlying"] = l.spell(u)
		}
	default:
		members["underlying"] = l.spell(u)
	}
	addMethods := func(kind string, receiver types.Type) {
		for m := range types.NewMethodSet(receiver).Methods() {
			if m.Obj().Exported() {
				members[m.Obj().Name()] = kind + " " + l.spell(m.Type())
			}
		}
	}
	addMethods("pointer-method", types.NewPointer(t))
	addMethods("method", t)
}

// fieldNames returns the exported field names of s and of the structs it embeds.
func fieldNames(s *types.Struct, seen map[*types.Struct]bool) (names []string) {
	seen[s] = true
	for f := range s.Fields() {
		if f.Exported() {
			names = append(names, f.Name())
		}
		t := f.Type().Underlying()
		if p, ok := t.(*types.Pointer); ok {
			t = p.Elem().Underlying()
		}
		if inner, ok := t.(*types.Struct); ok && f.Embedded() && !seen[inner] {
			names = append(names, fieldNames(inner, seen)...)
		}
	}
	return names
}

// spell formats t with aliases resolved and parameter names omitted. If t mentions types from this module, spell also
// adds them to l.
func (l listing) spell(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Basic:
		return types.Typ[t.Kind()].Name() // normalizes byte to uint8
	case *types.Named:
		if strings.HasPrefix(qualified(t), "parking/") {
			l.addType(t.Origin())
		}
		if t.TypeArgs().Len() > 0 {
			return qualified(t) + "[" + spellEach(t.TypeArgs().Types(), ", ", l.spell) + "]"
		}
		return qualified(t)
	case *types.TypeParam:
		return fmt.Sprint("T", t.Index())
	case *types.Pointer:
		return "*" + l.spell(t.Elem())
	case *types.Slice:
		return "[]" + l.spell(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), l.spell(t.Elem()))
	case *types.Map:
		return "map[" + l.spell(t.Key()) + "]" + l.spell(t.Elem())
	case *types.Chan:
		keywords := map[types.ChanDir]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}
		return keywords[t.Dir()] + l.spell(t.Elem())
	case *types.Signature:
		return l.spellSignature(t)
	case *types.Struct:
		return "struct{" + spellEach(t.Fields(), "; ", func(f *types.Var) string { return f.Name() + " " + l.spell(f.Type()) }) + "}"
	case *types.Interface:
		if !t.IsMethodSet() {
			return t.String() // a type constraint
		}
		spellMethod := func(m *types.Func) string { return m.Name() + " " + l.spell(m.Type()) }
		return "interface{" + spellEach(t.Methods(), "; ", spellMethod) + "}"
	}
	panic(fmt.Sprintf("the listing has no spelling for %v", t))
}

func (l listing) spellSignature(s *types.Signature) string {
	spellVar := func(v *types.Var) string { return l.spell(v.Type()) }
	params, results := spellEach(s.Params().Variables(), ", ", spellVar), spellEach(s.Results().Variables(), ", ", spellVar)
	if s.Variadic() {
		last := l.spell(s.Params().At(s.Params().Len() - 1).Type())
		params = strings.TrimSuffix(params, last) + "..." + strings.TrimPrefix(last, "[]")
	}
	if s.Results().Len() > 1 {
		results = "(" + results + ")"
	}
	return strings.TrimSpace("func" + l.spellTypeParams(s.TypeParams()) + "(" + params + ") " + results)
}

func (l listing) spellTypeParams(list *types.TypeParamList) string {
	if list.Len() == 0 {
		return ""
	}
	spellParam := func(p *types.TypeParam) string { return l.spell(p) + " " + l.spell(p.Constraint()) }
	return "[" + spellEach(list.TypeParams(), ", ", spellParam) + "]"
}

func spellEach[E any](all iter.Seq[E], separator string, spell func(E) string) string {
	var parts []string
	for e := range all {
		parts = append(parts, spell(e))
	}
	return strings.Join(parts, separator)
}
