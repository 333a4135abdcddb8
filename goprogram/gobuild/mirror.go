package gobuild

import (
	"fmt"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// libraryFile returns the file of the main package that registers the package variables of libraries with package
// guest. An upgrade watches them, since it would lose their changes. They may be unexported, so the file reaches each
// through go:linkname, and reads it through a mirror of its type.
func (g *generator) libraryFile(p *program, guestPath string) []byte {
	m := &mirrors{Code: g.Code}
	guest := m.imports.of(guestPath)
	variable := m.imports.of(guestPath+"/state") + ".Variable"

	// Each symbol is declared with the smallest size, so that the linker keeps the library's definition.
	var symbols, list strings.Builder
	for i, v := range p.upgrades.Libraries {
		fmt.Fprintf(&symbols, "//go:linkname library%d %s\nvar library%[1]d byte\n\n", i, v.Symbol())
		fmt.Fprintf(&list, "\t%s.Watch(%s{Name: %q, Pointer: (*%s)(%s.Pointer(&library%d)), "+
			"Definition: %q, Library: true})\n",
			guest, variable, v.Name, m.of(v.Var.Type()), m.imports.of("unsafe"), i, v.Definition)
	}
	for _, v := range p.upgrades.Imported {
		fmt.Fprintf(&list, "\t%s.Watch(%s{Name: %q, Pointer: &%s.%s, Ignored: true})\n",
			guest, variable, v.Name, m.imports.of(v.Var.Pkg().Path()), v.Var.Name())
	}
	return fmt.Appendf(nil, "%spackage main\n\n%s\n%s%s\nfunc init() {\n%s}\n", LanguageVersion, m.imports, &symbols,
		&m.declarations, splitInit(list.String()))
}

// mirrors declares mirror types. A mirror has the memory layout of a library's type that the main package cannot name.
type mirrors struct {
	*gosource.Code
	// imports has the imports of the generated file.
	imports imports
	// named has the defined types that have a mirror. The mirror of the type at index i is named "mirror" and i.
	named []types.Type
	// declarations has the Go source of those mirrors.
	declarations strings.Builder
}

// of returns the mirror of t, as Go source.
func (m *mirrors) of(t types.Type) string {
	named, ok := types.Unalias(t).(*types.Named)
	if !ok || named.Obj().Pkg() == nil {
		return m.structureOf(t.Underlying())
	}

	// A type of the standard library stands for itself where it can be named. Package state treats some of those types
	// specially, and the program's state may share their values.
	path, name := named.Obj().Pkg().Path(), named.Obj().Name()
	switch {
	case m.IsStandard(path) && named.Obj().Exported() && named.TypeArgs() == nil && m.CanImport(path):
		return m.imports.of(path) + "." + name
	case gotypes.IsNamed(t, "sync/atomic", "Pointer"):
		return "*" + m.of(named.TypeArgs().At(0))
	}

	// The type is recorded before its structure is written, since it may contain itself.
	i := slices.IndexFunc(m.named, func(other types.Type) bool { return types.Identical(t, other) })
	if i < 0 {
		i = len(m.named)
		m.named = append(m.named, t)
		structure := m.structureOf(t.Underlying())
		fmt.Fprintf(&m.declarations, "type mirror%d %s\n", i, structure)
	}
	return fmt.Sprint("mirror", i)
}

// structureOf returns a type literal with the layout of the underlying type t. All functions have one layout, and so do
// all interfaces with methods.
func (m *mirrors) structureOf(t types.Type) string {
	switch t := t.(type) {
	case *types.Basic:
		if t.Kind() == types.UnsafePointer {
			return m.imports.of("unsafe") + ".Pointer"
		}
		return t.Name()
	case *types.Pointer:
		return "*" + m.of(t.Elem())
	case *types.Slice:
		return "[]" + m.of(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), m.of(t.Elem()))
	case *types.Chan:
		return "chan (" + m.of(t.Elem()) + ")"
	case *types.Map:
		if gotypes.IsNamed(t.Key(), "reflect", "Type") { // a cache that fills again, so its entries are hidden
			return "struct{ _ *byte }"
		}
		return "map[" + m.of(t.Key()) + "]" + m.of(t.Elem())
	case *types.Interface:
		if t.NumMethods() == 0 {
			return "any"
		}
		return "interface{ m() }"
	case *types.Struct:
		var fields strings.Builder
		for i := range t.NumFields() {
			fmt.Fprintf(&fields, " f%d %s;", i, m.of(t.Field(i).Type()))
		}
		return "struct{" + fields.String() + " }"
	}
	return "func()"
}
