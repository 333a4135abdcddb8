package gobuild

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// //lockstep:local marks state that may differ between replicas, such as a cache, so that comparisons leave it out. The
// directive stands at a field, or names what it marks.

// documentedFields maps the comments above and behind the fields of a file's structs to those fields. pkg is the import
// path of the file's package.
func documentedFields(pkg string, file *ast.File) map[*ast.CommentGroup][]metadata.Field {
	fields, typeNames := map[*ast.CommentGroup][]metadata.Field{}, map[ast.Expr]string{}
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.TypeSpec:
			if !n.Assign.IsValid() {
				typeNames[n.Type] = n.Name.Name
			}

		case *ast.StructType:
			var all []string
			for _, f := range n.Fields.List {
				all = append(all, fieldNames(f)...)
			}
			for _, f := range n.Fields.List {
				for _, name := range fieldNames(f) {
					field := metadata.Field{Package: pkg, Type: typeNames[n], Name: name, Struct: all}
					fields[f.Doc] = append(fields[f.Doc], field)
					fields[f.Comment] = append(fields[f.Comment], field)
				}
			}
		}
	}
	return fields
}

// fieldNames returns the names that f declares. An embedded field has the name of its type.
func fieldNames(f *ast.Field) (names []string) {
	for _, id := range f.Names {
		names = append(names, id.Name)
	}
	if names != nil {
		return names
	}
	name, _, _ := strings.Cut(types.ExprString(f.Type), "[")
	return []string{name[strings.LastIndexAny(name, "*.")+1:]}
}

// readLocalNames reads a //lockstep:local that names its targets, such as "Store.cache". That form can mark
// declarations in files that the user does not want to change.
func (r *directiveReader) readLocalNames(d *directives, pos token.Pos, names []string) {
	if len(names) == 0 {
		r.refuse(pos,
			"//lockstep:local must stand directly above or behind a field of a struct, or name it as TYPE.FIELD")
	}

	for _, name := range names {
		name = strings.TrimSuffix(name, ",")
		found := localMarker{Code: r.Code, directives: d}.markLocalName(r.PackageAt(pos), name)
		if !found {
			r.refuse(pos, "//lockstep:local: there is no %s: want TYPE.FIELD, where the struct TYPE declares FIELD, "+
				"the struct TYPE, TYPE.METHOD or VARIABLE. For another package, begin with its name", name)
		}
	}
}

// localMarker resolves the names in a //lockstep:local, such as "Store.cache", and records them in directives.
type localMarker struct {
	*gosource.Code
	directives *directives
}

// markLocalName marks the declaration that name means in a directive of the package own, and reports whether it exists.
func (m localMarker) markLocalName(own *gosource.Checked, name string) bool {
	found := m.markLocal(own.Types, name)

	// An external test need not name the package that it tests.
	if tested := testedBy(m.Code, own); !found && tested != nil {
		found = m.markLocal(tested.Types, name)
	}

	// Otherwise the name may begin with a package, as in "lru.Cache.hits".
	if qualifier, rest, _ := strings.Cut(name, "."); !found {
		for _, pkg := range packagesNamed(m.Code, qualifier) {
			found = m.markLocal(pkg, rest) || found
		}
	}
	return found
}

// testedBy returns the package of which p is the external test, or nil.
func testedBy(code *gosource.Code, p *gosource.Checked) *gosource.Checked {
	return ordered.Find(code.UserPackages, func(other *gosource.Checked) bool {
		return other.Dir == p.Dir && other.ImportPath+"_test" == p.ImportPath
	})
}

// markLocal marks a declaration of pkg, and reports whether it exists. name is TYPE, TYPE.FIELD, TYPE.METHOD or
// VARIABLE.
func (m localMarker) markLocal(pkg *types.Package, name string) bool {
	name, member, hasMember := strings.Cut(name, ".")
	switch o := pkg.Scope().Lookup(name).(type) {
	case *types.Var:
		if member == "" {
			m.directives.ignored[o] = true
			return true
		}
	case *types.TypeName:
		if !hasMember {
			return m.markLocalType(o.Type())
		}
		if method, _, _ := types.LookupFieldOrMethod(o.Type(), true, pkg, member); isMethod(method) {
			m.directives.localGetters = append(m.directives.localGetters, method.(*types.Func).Origin())
			return true
		}
		fields := fieldNamed(o.Type(), member)
		m.directives.local = append(m.directives.local, fields...)
		return fields != nil
	}
	return false
}

// markLocalType marks all values of a defined type, and reports whether it can. The comparison of modules can leave out
// only fields, so for a module it marks all fields of a struct, and no other type.
func (m localMarker) markLocalType(t types.Type) bool {
	named, isDefined := types.Unalias(t).(*types.Named)
	switch {
	case !isDefined || named.Obj().Pkg() == nil:
		return false
	case m.ForHost:
		m.directives.localTypes = append(m.directives.localTypes, named.Obj())
		return true
	}

	for _, f := range gotypes.Fields(t) {
		m.directives.local = append(m.directives.local, fieldNamed(t, f.Name())...)
	}
	return gotypes.IsStruct(t)
}

// packagesNamed returns the packages of the build with the given name.
func packagesNamed(code *gosource.Code, name string) (packages []*types.Package) {
	for _, l := range code.All {
		if l.Name != name {
			continue
		}
		if pkg, err := code.Importer.Import(l.ImportPath); err == nil {
			packages = append(packages, pkg)
		}
	}
	return packages
}

// fieldNamed returns a list with the named field of the defined struct t, or nil if there is no such field.
func fieldNamed(t types.Type, name string) []metadata.Field {
	named, isDefined := types.Unalias(t).(*types.Named)
	var all []string
	for _, f := range gotypes.Fields(t) {
		all = append(all, f.Name())
	}
	if !isDefined || !slices.Contains(all, name) {
		return nil
	}
	return []metadata.Field{{Package: named.Obj().Pkg().Path(), Type: named.Obj().Name(), Name: name, Struct: all}}
}
