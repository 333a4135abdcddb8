package upgrade

import (
	"go/ast"
	"go/token"
	"go/types"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// ReadDrop reads the names after a //lockstep:drop, each of which accepts a loss in an upgrade. For example,
// "Locks.leases" discards a field, "locks.seen" resets a package variable, and "locks.New" ends a function's
// goroutines.
func (d *Directives) ReadDrop(pos token.Pos, names []string) {
	s := d.source
	if len(names) == 0 || !strings.Contains(names[0], ".") {
		s.refuse(pos, "want //lockstep:drop TYPE.FIELD")
	}

	for _, name := range names {
		if !strings.Contains(name, state.ValuesMark) {
			insertSorted(&d.dropLines, name)
		}
		if path := s.dropScope(s.PackageAt(pos), name); path != "" {
			d.droppedIn[path] = append(d.droppedIn[path], name)
		} else {
			d.dropped = append(d.dropped, name)
		}

		// PATH.TYPE.FIELD names a field of any package. PATH.TYPE.METHOD, for a method's goroutines, looks the same, so
		// the name is also kept whole above.
		for _, l := range s.All {
			field, ok := strings.CutPrefix(name, l.ImportPath+".")
			if ok && strings.Contains(field, ".") && !strings.HasSuffix(field, ".*") {
				d.droppedIn[l.ImportPath] = append(d.droppedIn[l.ImportPath], field)
			}
		}
	}
}

// dropScope returns the path of the only package to which a name in a directive of the package p applies. It returns ""
// if p does not declare the name, which then applies to all packages.
func (s *Source) dropScope(p *gosource.Checked, name string) string {
	first, rest, _ := strings.Cut(name, ".")

	// A program's own variables and functions are written PACKAGE.NAME. If p is an imported package with the same name
	// as the program's, its directive must not apply to the program.
	if p != s.Root && first == s.Root.Name {
		object, _, _ := strings.Cut(rest, ".")
		if p.Name == first && (object == "*" || p.Types.Scope().Lookup(object) != nil) {
			return p.ImportPath
		}
	}

	for spec := range gosource.Nodes[*ast.TypeSpec](p.Files...) {
		// An alias stands for its target, and an interface has nothing to drop.
		t, ok := types.Unalias(s.Info.TypeOf(spec.Name)).(*types.Named)
		if ok && spec.Name.Name == first && !types.IsInterface(t) {
			return t.Obj().Pkg().Path()
		}
	}
	return ""
}

// drops reports whether the program accepts the loss of the variable or function with this name.
func (a *Analysis) drops(name string) bool { return a.dropsIn(a.New.Pkg(), name) }

// dropsIn reports whether the program accepts the loss of a field or hook of one of pkg's types.
func (a *Analysis) dropsIn(pkg *types.Package, name string) bool {
	return state.Drops(a.found.Config.Dropped, name) || state.Drops(a.found.Config.DroppedIn[pkg.Path()], name)
}
