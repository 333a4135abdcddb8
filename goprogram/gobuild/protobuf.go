package gobuild

import (
	"fmt"
	"go/types"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// The Go code for a protobuf oneof is an interface, with one wrapper struct for each case. Reflection cannot list the
// types that implement an interface, so the build finds the cases in the source and registers them with package guest.

// hasOpaqueFields reports whether a message hides its data behind accessors, as those of the opaque API do.
func hasOpaqueFields(s *types.Struct) bool {
	for i := range s.NumFields() {
		tag := reflect.StructTag(s.Tag(i))
		if !s.Field(i).Exported() && tag.Get("protobuf")+tag.Get("protobuf_oneof") != "" {
			return true
		}
	}
	return false
}

// oneofCases returns the structs that stand for the cases of a protobuf oneof, and adds them to c.oneofs, which the
// module registers. It returns nil if t is not the interface of a oneof, or if the main package cannot name its cases.
func (c *typeClassifier) oneofCases(t types.Type) (cases []*types.Named) {
	// The generator names the interface isMessage_Field, and gives it a method of the same name.
	named, isNamed := types.Unalias(t).(*types.Named)
	oneof, isInterface := t.Underlying().(*types.Interface)
	if !isNamed || !isInterface || !strings.HasPrefix(named.Obj().Name(), "is") {
		return nil
	}
	if !slices.ContainsFunc(slices.Collect(oneof.Methods()), func(m *types.Func) bool {
		return m.Name() == named.Obj().Name()
	}) {
		return nil
	}

	// The scope of a package that the user imports only indirectly is incomplete until it is imported here.
	pkg, err := c.Importer.Import(named.Obj().Pkg().Path())
	if err != nil || !c.CanImport(pkg.Path()) {
		return nil
	}
	for _, name := range pkg.Scope().Names() {
		wrapper, ok := pkg.Scope().Lookup(name).Type().(*types.Named)
		if !ok || wrapper.Obj().Name() != name || types.IsInterface(wrapper) ||
			!types.Implements(types.NewPointer(wrapper), oneof) {
			continue
		}
		fields, ok := wrapper.Underlying().(*types.Struct)
		if !ok || !wrapper.Obj().Exported() || fields.NumFields() != 1 || !strings.Contains(fields.Tag(0), ",oneof") {
			return nil
		}
		cases = append(cases, wrapper)
	}

	c.oneofs = ordered.Add(c.oneofs, cases...)
	return cases
}

// oneofFile returns the file of the main package that lists the cases of oneofs.
func oneofFile(oneofs []*types.Named, guestPath string) []byte {
	var names imports
	var list strings.Builder
	for _, c := range oneofs {
		fmt.Fprintf(&list, "(*%s.%s)(nil), ", names.of(c.Obj().Pkg().Path()), c.Obj().Name())
	}
	guest := names.of(guestPath)
	return fmt.Appendf(nil, "%spackage main\n\n%s\nfunc init() { %s.AddOneofCases(%s) }\n",
		LanguageVersion, names, guest, &list)
}

// imports has the paths that a generated file imports.
type imports []string

// of returns the name under which the file imports a path.
func (list *imports) of(path string) string {
	*list = ordered.Add(*list, path)
	return fmt.Sprint("p", slices.Index(*list, path))
}

func (list imports) String() string {
	var b strings.Builder
	for i, path := range list {
		fmt.Fprintf(&b, "import p%d %q\n", i, path)
	}
	return b.String()
}
