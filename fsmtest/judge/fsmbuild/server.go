package fsmbuild

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// serverAnalysis finds the lines that configure and call raft, such as a call of Raft.Barrier. The judge's checks
// depend on them. It also decides whether each line concerns the tested machine, since a module may have other services
// and tools that use raft.
type serverAnalysis struct {
	*flowGraph
	// testedDistance has each package's distance in imports from the tested machine: 1 for the machine's packages, 2
	// for their importers, and so on. It is 0 for a package that does not import them at all.
	testedDistance map[string]int
	// related has the paths of the packages in the build, of the packages that import the tested machine, and of their
	// imports.
	related []string
	// nearest returns the related packages that are not nearer to another machine. It caches the result of
	// nearestPackages, and does not check whether those machines are wrappers.
	nearest func() []string
}

// mention is an occurrence of an identifier in a package.
type mention struct {
	name *ast.Ident
	in   *treePackage
	// path has the nodes around the identifier, from its parent to its file.
	path []ast.Node
}

// declaration returns the top-level declaration around the identifier.
func (m mention) declaration() ast.Node { return m.path[len(m.path)-2] }

// findServerFacts finds out how the user's modules configure and call raft.
func (b *Built) findServerFacts(in *gobuild.Inspection) {
	tested := []string{in.Package.ImportPath}
	for _, m := range in.Machines() {
		tested = append(tested, m.Type.Obj().Pkg().Path())
	}

	s := &serverAnalysis{flowGraph: newFlowGraph(newSourceTree(in))}
	s.testedDistance = s.distances(tested)
	s.related = s.relatedPackages(nil)
	s.nearest = sync.OnceValue(func() []string { return s.nearestPackages(func(string) bool { return false }) })

	in.Try(skipOption, func() { b.Program.SkipsRestoreOnStart = s.findSkipOption() })
	in.Try("calls of Raft.Barrier", func() { b.Program.CallsBarrier = s.findCall("Barrier") })
	in.Try("calls of Raft.Restore", func() { b.Program.CallsRestore = s.findCall("Restore") })
}

// findCall returns the least doubtful line that uses a method of raft.Raft, directly or through an interface.
func (s *serverAnalysis) findCall(name string) (best fsmprogram.ServerLine) {
	method := s.raftMethod(name)
	if method == nil {
		return best
	}

	for _, m := range s.mentionsOf(name) {
		// A line without doubt is final. A line in an unrelated package only counts if no other has been found.
		isRelated := slices.Contains(s.related, m.in.path)
		selector, _ := m.path[0].(*ast.SelectorExpr)
		if isOutweighed := best.Counts() || best.At != "" && !isRelated; isOutweighed || selector == nil {
			continue
		}

		// Type checks are slow, and each machine has a Restore too, so count the arguments first. A method value has no
		// arguments, and is checked only in a related package.
		mayBeMethod := isRelated
		if call, ok := m.path[1].(*ast.CallExpr); ok && call.Fun == selector {
			mayBeMethod = len(call.Args) >= method.Signature().Params().Len()
		}
		if !mayBeMethod {
			continue
		}

		// The signatures of Barrier and Restore have raft's types, so no interface has such a method by chance.
		s.addPackage(m.in)
		fn, _ := s.info.Uses[m.name].(*types.Func)
		if fn == method || fn != nil && gotypes.IsAbstract(fn) && types.Identical(fn.Type(), method.Type()) {
			best = lessDoubtful(best, s.lineOf(m, s.doubtOf(m, func() owner { return s.ownerOfRaft(selector.X, m) })))
		}
	}
	return best
}

// raftMethod returns a method of raft.Raft, or nil.
func (s *serverAnalysis) raftMethod(name string) *types.Func {
	raft, err := s.in.Source.Importer.Import(s.in.Raft)
	if err != nil || raft.Scope().Lookup("Raft") == nil {
		return nil
	}
	return gotypes.Method(raft.Scope().Lookup("Raft").Type(), name)
}

// mentionsOf returns the identifiers with the given name in the packages that may use raft. Packages with few imports
// come first, since they are the cheapest to type-check.
func (s *serverAnalysis) mentionsOf(name string) (all []mention) {
	byCost := func(a, b *treePackage) int { return cmp.Or(len(a.imports)-len(b.imports), cmp.Compare(a.path, b.path)) }
	for _, p := range slices.SortedFunc(maps.Values(s.packages), byCost) {
		mayUseRaft := (s.raftDistance[p.path] > 0 && !p.isAuxiliary) || slices.Contains(s.related, p.path)
		for _, file := range p.files {
			if !mayUseRaft || !bytes.Contains(file.text, []byte(name)) {
				continue
			}
			for n := range ast.Preorder(s.parseFile(file)) {
				if id, ok := n.(*ast.Ident); ok && id.Name == name {
					all = append(all, mention{name: id, in: p, path: s.pathTo(id)})
				}
			}
		}
	}
	return all
}

// doubtOf says why the line at m may not concern the tested machine, or returns "" if it does. findOwner follows the
// data flow, and is called only in a related package. If the flow is inconclusive, the line counts if its package is
// among the nearest.
func (s *serverAnalysis) doubtOf(m mention, findOwner func() owner) fsmprogram.Doubt {
	if !slices.Contains(s.related, m.in.path) {
		return fsmprogram.Elsewhere
	}
	if o := findOwner(); o&testedMachine != 0 || (o != otherMachine && slices.Contains(s.nearest(), m.in.path)) {
		return ""
	}
	return fsmprogram.OtherMachine
}

// lineOf returns the line of m. It names the file with its directory, since each service may have a server.go.
func (s *serverAnalysis) lineOf(m mention, doubt fsmprogram.Doubt) fsmprogram.ServerLine {
	at := s.in.Source.Fset.PositionFor(m.name.Pos(), false)
	if name, err := filepath.Rel(s.in.Package.Module.Dir, at.Filename); err == nil {
		at.Filename = filepath.ToSlash(name)
	}
	return fsmprogram.ServerLine{At: fmt.Sprintf("%s:%d", at.Filename, at.Line), Doubt: doubt}
}

// lessDoubtful returns the line that says more about the tested machine's server, and a if they are equal. a may be
// zero.
func lessDoubtful(a, b fsmprogram.ServerLine) fsmprogram.ServerLine {
	order := []fsmprogram.Doubt{fsmprogram.Elsewhere, fsmprogram.OtherMachine, fsmprogram.MaybeWrapped,
		fsmprogram.NotConstant, ""}
	if a.At == "" || slices.Index(order, b.Doubt) > slices.Index(order, a.Doubt) {
		return b
	}
	return a
}

// nearestPackages returns the related packages, without the packages that are nearer in imports to another machine. The
// machines of a package do not count as other machines if isWrapper holds for it.
func (s *serverAnalysis) nearestPackages(isWrapper func(path string) bool) []string {
	// A machine whose package imports the tested machine directly may be a wrapper of it.
	const direct = 2
	var others []string
	for _, path := range s.importers[s.in.Raft] {
		declares, starts := machinesIn(s.parse(s.packages[path]))
		isOther := (s.testedDistance[path] == 0 && (declares || starts)) ||
			(s.testedDistance[path] > direct && declares)
		if isOther && !isWrapper(path) {
			others = append(others, path)
		}
	}
	return s.relatedPackages(s.distances(others))
}

// relatedPackages returns the packages in the build, the importers of the tested machine, and the imports of both.
// toOther is like testedDistance for the other machines, and may be nil. The result omits the importers that are nearer
// to another machine, and the imports that lead to one.
func (s *serverAnalysis) relatedPackages(toOther map[string]int) []string {
	var roots []string
	for _, p := range s.in.Source.UserPackages {
		roots = append(roots, p.ImportPath)
	}
	for path, distance := range s.testedDistance {
		if toOther[path] == 0 || distance <= toOther[path] {
			roots = append(roots, path)
		}
	}
	return ordered.Closure(func(path string) []string {
		if p := s.packages[path]; p != nil {
			return slices.DeleteFunc(slices.Clone(p.imports), func(path string) bool { return toOther[path] > 0 })
		}
		return nil
	}, roots...)
}

// machinesIn reports whether a package declares a machine, and whether it starts raft with a machine that it was not
// given. It goes by the syntax alone. In a package that takes or stores any raft.FSM, a type with Apply is assumed to
// be a wrapper.
func machinesIn(files []*ast.File) (declares, starts bool) {
	var takesMachine, wraps bool
	var results *ast.FieldList
	for _, file := range files {
		starts = starts || mentions(file, "NewRaft")
		for n := range ast.Preorder(file) {
			switch n := n.(type) {
			case *ast.FuncDecl:
				declares = declares || n.Recv != nil && n.Name.Name == "Apply" && mentions(n.Type.Params, "Log")
				results = n.Type.Results
			case *ast.Field:
				isResult := results != nil && gosource.Has(results, n.Pos())
				if _, isImported := n.Type.(*ast.SelectorExpr); mentions(n.Type, "FSM", "BatchingFSM") {
					takesMachine = true
					wraps = wraps || isImported && !isResult
				}
			}
		}
	}
	return declares && !wraps, starts && !takesMachine
}
