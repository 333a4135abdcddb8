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

// server finds the lines that configure and call raft, and decides whether they are about the machine under test,
// which is called the own machine. A module may also have other services and tools that use raft.
type server struct {
	*flow
	// toOwn has each package's distance in imports to the own machine, or 0 if it does not import it at all.
	toOwn map[string]int
	// related has the packages of the build, those that import the machine, and their imports.
	related []string
	// nearest returns the result of nearestPackages, without proof that the other machines are no wrappers.
	nearest func() []string
}

// mention is an identifier in a package.
type mention struct {
	name *ast.Ident
	in   *treePackage
	// path has the nodes around it, from its parent to its file.
	path []ast.Node
}

func (m mention) declaration() ast.Node { return m.path[len(m.path)-2] }

// findServerFacts finds out how the user's modules configure and call raft.
func (b *Built) findServerFacts(in *gobuild.Inspection) {
	own := []string{in.Package.ImportPath}
	for _, m := range in.Machines() {
		own = append(own, m.Type.Obj().Pkg().Path())
	}

	s := &server{flow: newFlow(newTree(in))}
	s.toOwn = s.distances(own)
	s.related = s.packagesApartFrom(nil)
	s.nearest = sync.OnceValue(func() []string { return s.nearestPackages(func(string) bool { return false }) })

	in.Try(skipOption, func() { b.Program.SkipsRestoreOnStart = s.findSkipOption() })
	in.Try("calls of Raft.Barrier", func() { b.Program.CallsBarrier = s.findCall("Barrier") })
	in.Try("calls of Raft.Restore", func() { b.Program.CallsRestore = s.findCall("Restore") })
}

// findCall returns the least doubtful line that uses a method of raft.Raft, directly or through an interface.
func (s *server) findCall(name string) (best fsmprogram.ServerLine) {
	method := s.raftMethod(name)
	if method == nil {
		return best
	}

	for _, m := range s.mentionsOf(name) {
		isRelated := slices.Contains(s.related, m.in.path)
		selector, _ := m.path[0].(*ast.SelectorExpr)
		if isOutweighed := best.Counts() || best.At != "" && !isRelated; isOutweighed || selector == nil {
			continue
		}

		// Type checks are slow, and each machine has a Restore too, so count the arguments first. A method value has
		// none, and is checked only in a related package.
		mayBeMethod := isRelated
		if call, ok := m.path[1].(*ast.CallExpr); ok && call.Fun == selector {
			mayBeMethod = len(call.Args) >= method.Signature().Params().Len()
		}
		if !mayBeMethod {
			continue
		}

		// Both signatures have types of raft's, so no interface has them by chance.
		s.addPackage(m.in)
		fn, _ := s.info.Uses[m.name].(*types.Func)
		if fn == method || fn != nil && gotypes.IsAbstract(fn) && types.Identical(fn.Type(), method.Type()) {
			best = weightier(best, s.lineOf(m, s.doubtOf(m, func() owner { return s.ownerOfRaft(selector.X, m) })))
		}
	}
	return best
}

// raftMethod returns a method of raft.Raft, or nil.
func (s *server) raftMethod(name string) *types.Func {
	raft, err := s.in.Source.Importer.Import(s.in.Raft)
	if err != nil || raft.Scope().Lookup("Raft") == nil {
		return nil
	}
	return gotypes.Method(raft.Scope().Lookup("Raft").Type(), name)
}

// mentionsOf returns the identifiers with a name in the packages that may use raft. Those with few imports come first,
// since their types cost the least.
func (s *server) mentionsOf(name string) (all []mention) {
	byCost := func(a, b *treePackage) int { return cmp.Or(len(a.imports)-len(b.imports), cmp.Compare(a.path, b.path)) }
	for _, p := range slices.SortedFunc(maps.Values(s.packages), byCost) {
		mayUseRaft := s.toRaft[p.path] > 0 && !p.isAside || slices.Contains(s.related, p.path)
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

// doubtOf returns "" if a line is about the machine. If the source does not show its owner, its package decides.
func (s *server) doubtOf(m mention, findOwner func() owner) fsmprogram.Doubt {
	if !slices.Contains(s.related, m.in.path) {
		return fsmprogram.Elsewhere
	}
	if o := findOwner(); o&ownMachine != 0 || o != otherMachine && slices.Contains(s.nearest(), m.in.path) {
		return ""
	}
	return fsmprogram.OtherMachine
}

// lineOf names the file with its folder, since each service may have a server.go.
func (s *server) lineOf(m mention, doubt fsmprogram.Doubt) fsmprogram.ServerLine {
	at := s.in.Source.Fset.PositionFor(m.name.Pos(), false)
	if name, err := filepath.Rel(s.in.Package.Module.Dir, at.Filename); err == nil {
		at.Filename = filepath.ToSlash(name)
	}
	return fsmprogram.ServerLine{At: fmt.Sprintf("%s:%d", at.Filename, at.Line), Doubt: doubt}
}

// weightier returns the line that says more about the machine's server. a may be zero.
func weightier(a, b fsmprogram.ServerLine) fsmprogram.ServerLine {
	order := []fsmprogram.Doubt{fsmprogram.Elsewhere, fsmprogram.OtherMachine, fsmprogram.MaybeWrapped,
		fsmprogram.NotConstant, ""}
	if a.At == "" || slices.Index(order, b.Doubt) > slices.Index(order, a.Doubt) {
		return b
	}
	return a
}

// nearestPackages returns the related packages, without those that are nearer to another machine. isWrapper
// exempts the machines of a package.
func (s *server) nearestPackages(isWrapper func(path string) bool) []string {
	// A machine in a package that imports this one directly may be a wrapper.
	const direct = 2
	var others []string
	for _, path := range s.importers[s.in.Raft] {
		declares, starts := machinesIn(s.parse(s.packages[path]))
		isOther := (s.toOwn[path] == 0 && (declares || starts)) || (s.toOwn[path] > direct && declares)
		if isOther && !isWrapper(path) {
			others = append(others, path)
		}
	}
	return s.packagesApartFrom(s.distances(others))
}

// packagesApartFrom returns the related packages, without those that are nearer to another machine. toOther is
// like toOwn for the other machines, and may be nil.
func (s *server) packagesApartFrom(toOther map[string]int) []string {
	var roots []string
	for _, p := range s.in.Source.Users {
		roots = append(roots, p.ImportPath)
	}
	for path, distance := range s.toOwn {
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

// machinesIn reports whether a package declares a machine, and whether it starts raft with one that it was not given.
// In a package that takes or stores any raft.FSM, a type with Apply is assumed to be a wrapper.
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
