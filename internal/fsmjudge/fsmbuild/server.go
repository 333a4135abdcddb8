package fsmbuild

import (
	"go/ast"
	"go/constant"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gobuild"
	"github.com/lockstep-raft/lockstep/internal/gosource"
	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/gosource/ordered"
)

// skipOption is a field of raft.Config.
const skipOption = "NoSnapshotRestoreOnStart"

// factNames select the code that is worth type-checking.
var factNames = []string{skipOption, "Barrier", "Restore"}

// findServerFacts finds out how the user's modules configure and call raft.
func (b *Built) findServerFacts(in *gobuild.Inspection) {
	t := newTree(in)
	server := t.serverPackages()
	for path, p := range t.packages {
		isServer := slices.Contains(server, path)
		mayCall := t.toRaft[path] > 0 && !p.isAside
		if !p.mentionsFact || !isServer && !mayCall {
			continue
		}

		t.check(p)
		for _, file := range p.syntax {
			for n := range ast.Preorder(file) {
				switch {
				case isServer && t.setsSkipOption(n):
					b.Program.SkipsRestoreOnStart = true
				case t.isRaftMethod(n, "Barrier"):
					b.Program.CallsBarrier = true
				case t.isRaftMethod(n, "Restore"):
					b.Program.CallsRestore = true
				}
			}
		}
	}
}

// serverPackages returns the packages that may configure the machine's raft: those of the build, those that import the
// machine, and their imports. It leaves out those that are nearer to another machine.
func (t *tree) serverPackages() []string {
	own := []string{t.in.Package.ImportPath}
	for _, m := range t.in.Machines() {
		own = append(own, m.Type.Obj().Pkg().Path())
	}
	toOwn := t.distances(own)

	// A machine in a package that imports this one directly may be a wrapper.
	const direct = 2
	var others []string
	for _, path := range t.importers[t.in.Raft] {
		declares, starts := machinesIn(t.parse(t.packages[path]))
		if toOwn[path] == 0 && (declares || starts) || toOwn[path] > direct && declares {
			others = append(others, path)
		}
	}
	toOther := t.distances(others)

	var roots []string
	for _, p := range t.in.Source.Users {
		roots = append(roots, p.ImportPath)
	}
	for path, distance := range toOwn {
		if toOther[path] == 0 || distance <= toOther[path] {
			roots = append(roots, path)
		}
	}
	return ordered.Closure(func(path string) []string {
		if p := t.packages[path]; p != nil {
			return slices.DeleteFunc(slices.Clone(p.imports), func(path string) bool { return toOther[path] > 0 })
		}
		return nil
	}, roots...)
}

// machinesIn reports whether a package declares a machine, and whether it starts raft with one that it was not given.
func machinesIn(files []*ast.File) (declares, starts bool) {
	takesMachine := false
	for _, file := range files {
		starts = starts || mentions(file, "NewRaft")
		for n := range ast.Preorder(file) {
			switch n := n.(type) {
			case *ast.FuncDecl:
				declares = declares || n.Recv != nil && n.Name.Name == "Apply" && mentions(n.Type.Params, "Log")
			case *ast.Field:
				takesMachine = takesMachine || mentions(n.Type, "FSM", "BatchingFSM")
			}
		}
	}
	return declares, starts && !takesMachine
}

// setsSkipOption reports whether n gives the option any value but the constant false. A field of that name counts
// unless the user declares it, since a library that wraps raft is likely to pass it on.
func (t *tree) setsSkipOption(n ast.Node) bool {
	targets, values := gosource.Sides(n)
	pair, isPair := n.(*ast.KeyValueExpr)
	if isPair {
		targets, values = []ast.Expr{pair.Key}, []ast.Expr{pair.Value}
	}

	for i, target := range targets {
		_, isSelector := target.(*ast.SelectorExpr)
		id := gosource.NameOf(target)
		if !isSelector && !isPair || id == nil || id.Name != skipOption {
			continue
		}
		if field := t.info.Uses[id]; field != nil && t.packages[field.Pkg().Path()] != nil {
			continue
		}

		value := values[min(i, len(values)-1)]
		if t.info.Types[value].Value != constant.MakeBool(false) && types.ExprString(value) != "false" {
			return true
		}
	}
	return false
}

// isRaftMethod reports whether n refers to a method of raft.Raft, directly or through an interface.
func (t *tree) isRaftMethod(n ast.Node, name string) bool {
	id, _ := n.(*ast.Ident)
	fn, _ := t.info.Uses[id].(*types.Func)
	if fn == nil || fn.Name() != name {
		return false
	}
	raft, err := t.Import(t.in.Raft)
	if err != nil || raft.Scope().Lookup("Raft") == nil {
		return false
	}

	// Both signatures have types of raft's, so no interface has them by chance.
	method := gotypes.Method(raft.Scope().Lookup("Raft").Type(), name)
	return fn == method || method != nil && gotypes.IsAbstract(fn) && types.Identical(fn.Type(), method.Type())
}
