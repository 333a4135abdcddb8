package raftfsm

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// maxFieldDepth limits the fields in the path of a ServerField.
const maxFieldDepth = 4

// ServerFields returns the fields that code which no test runs can set, and that no Raft method makes nil. It returns
// none if the user's Function creates the machine. They excuse a panic, so in doubt a field is left out.
func (m *Machine) ServerFields() (found []metadata.ServerField) {
	if m.Constructor != nil && m.Constructor.Name() == Function {
		return nil
	}
	w := m.newWiring()

	var visit func(t types.Type, outer []*types.Var)
	visit = func(t types.Type, outer []*types.Var) {
		for _, f := range gotypes.Fields(gotypes.WithoutPointer(t)) {
			if f = f.Origin(); !m.source.Owns(f.Pkg()) || slices.Contains(outer, f) {
				continue
			}
			path := append(slices.Clip(outer), f)
			if w.isServerField(path) {
				found = append(found, w.describe(path))
			}
			if len(path) < maxFieldDepth {
				visit(f.Type(), path)
			}
		}
	}
	visit(m.Type, nil)
	return slices.DeleteFunc(found, func(f metadata.ServerField) bool { return f.Uses == nil })
}

// region is a part of the user's code.
type region []ast.Node

func (r region) has(pos token.Pos) bool {
	return slices.ContainsFunc(r, func(n ast.Node) bool { return gosource.Has(n, pos) })
}

// wiring divides the user's code by who runs it.
type wiring struct {
	*Machine
	fields *effects.Fields
	// methods has the code of each Raft method. tested has all that tests run, and server what they do not.
	methods                  []region
	creation, tested, server region
	// hasUnseenServer is set if the code that starts Raft must be in a package that imports this one.
	hasUnseenServer bool
}

// calledUnseen matches the functions that run in tests although Reach finds no call of them.
var calledUnseen = regexp.MustCompile(`^(Invariant|AtRest|Marshal|Unmarshal|Gob)|^(Persist|Release|Push|Pop)$`)

func (m *Machine) newWiring() *wiring {
	s := m.source
	w := &wiring{Machine: m, fields: s.Whole().Fields(), creation: s.Reach(m.Constructor)}
	roots := []*types.Func{m.Apply, m.ApplyBatch, gotypes.Method(m.Type, "StoreConfiguration"), m.Snapshot, m.Restore}
	for _, method := range roots {
		w.methods = append(w.methods, s.reachWith(w.creation, method))
	}

	roots = append(roots, m.Constructor)
	for _, decl := range s.Functions() {
		fn := s.Info.Defs[decl.Name].(*types.Func)
		if decl.Recv != nil && (calledUnseen.MatchString(fn.Name()) || m.isLikeGetter(fn)) {
			roots = append(roots, fn)
		}
	}
	w.tested = s.Reach(roots...)

	// The server may share a helper with Restore, such as one that opens a store. One that entries reach does not count.
	ofEntries := s.reachWith(w.creation, m.Apply, m.ApplyBatch)
	isTested := func(decl ast.Node) bool {
		return slices.Contains(ofEntries, decl) ||
			slices.ContainsFunc(roots, func(root *types.Func) bool { return s.FuncDecl(root) == decl })
	}
	adapter := s.Root.Types.Scope().Lookup(AdapterNew)
	for _, decl := range s.Functions() {
		isAdapter := adapter != nil && s.FileAt(adapter.Pos()) == s.FileAt(decl.Pos())
		if !isAdapter && !s.IsTest(decl.Pos()) && !w.tested.has(decl.Pos()) {
			w.server = append(append(w.server, decl), slices.DeleteFunc(s.FunctionsNamedIn(decl), isTested)...)
		}
	}

	_, start := s.firstCall(w.server, func(fn *types.Func) bool { return fn.Name() == "NewRaft" })
	isExported := m.Type.Obj().Exported() || m.Constructor != nil && m.Constructor.Exported()
	w.hasUnseenServer = start == nil && isExported && s.Root.Name != "main"
	return w
}

// isLikeGetter reports whether a method of the machine only takes keys and returns data. If it fills a field, it does
// so for a client, and not before Raft starts.
func (m *Machine) isLikeGetter(fn *types.Func) bool {
	results, _ := gotypes.Results(fn)
	isOwn := gotypes.Method(m.Type, fn.Name()) == fn || m.Base != nil && gotypes.Method(m.Base, fn.Name()) == fn
	if !isOwn || !fn.Exported() || len(results) == 0 || effects.IsCommandName(fn.Name()) {
		return false
	}

	isPlain := func(v *types.Var) bool { return gotypes.Is[*types.Basic](v.Type()) }
	others := slices.DeleteFunc(slices.Collect(fn.Signature().Params().Variables()), isPlain)
	isHandle := gotypes.IsPointer(results[0]) || gotypes.Is[*types.Signature](results[0])
	return len(others) == 0 && !isHandle
}

// isServerField reports whether the last field of a path belongs into ServerFields.
func (w *wiring) isServerField(path []*types.Var) bool {
	field := path[len(path)-1]
	switch field.Type().Underlying().(type) {
	case *types.Basic, *types.Struct, *types.Array:
		return false
	case *types.Slice: // one that entries fill may well be empty on a server too
		if w.assignmentsIn(slices.Concat(w.methods...), field) != nil {
			return false
		}
	}

	// A struct of options may be set as a whole.
	isSet := w.serverSets(field) || field.Exported() && !isCollection(field) &&
		slices.ContainsFunc(path, func(f *types.Var) bool { return w.serverSets(f) })
	return isSet && !slices.ContainsFunc(w.methods, func(method region) bool { return w.clears(method, path) })
}

// isCollection reports whether a field is likely to be data, and exported only for an encoder.
func isCollection(f *types.Var) bool {
	return gotypes.Is[*types.Map](f.Type()) || gotypes.Is[*types.Slice](f.Type())
}

// serverSets reports whether the server can give a field a value, also through an argument or a field of the
// constructor's options. copies has the fields that this one is copied to.
func (w *wiring) serverSets(field *types.Var, copies ...*types.Var) bool {
	if slices.Contains(copies, field) {
		return false
	}

	// No source shows what an importer sets. Only a hook or a library's object is taken for its part.
	named, _ := gotypes.WithoutPointer(field.Type()).(*types.Named)
	isFromLibrary := gotypes.IsPointer(field.Type()) && named != nil && !w.source.Owns(named.Obj().Pkg())
	isHook := gotypes.Is[*types.Signature](field.Type()) || types.IsInterface(field.Type()) || isFromLibrary
	isOpen := field.Exported() && (w.hasUnseenServer || copies != nil)
	if isHook && isOpen && w.assignmentsIn(slices.Concat(w.methods...), field) == nil {
		return true
	}

	return slices.ContainsFunc(w.fields.Assignments(field), func(a effects.Assignment) bool {
		switch {
		case a.IsNil || a.Copies == field:
			return false
		case w.server.has(a.From):
			return true
		}
		return a.Copies != nil && w.creation.has(a.Pos) && w.serverSets(a.Copies, append(copies, field)...)
	})
}

func (w *wiring) assignmentsIn(code region, field *types.Var) (found []effects.Assignment) {
	for _, a := range w.fields.Assignments(field) {
		if code.has(a.Pos) && code.has(a.From) {
			found = append(found, a)
		}
	}
	return found
}

// clears reports whether a method may make the last field of a path nil, whatever the server has set. It may replace
// the structs around the field if it carries the value over.
func (w *wiring) clears(method region, path []*types.Var) bool {
	for i, field := range slices.Backward(path) {
		isKept := false
		for _, a := range w.assignmentsIn(method, field) {
			keeps := a.Copies == field || i == len(path)-1 && a.IsMade
			if !keeps && !a.InNewStruct {
				return true
			}
			isKept = isKept || keeps
		}
		if isKept {
			return false
		}

		if slices.ContainsFunc(w.fields.Overwrites(field), func(a effects.Assignment) bool {
			return method.has(a.Pos) && !a.InNewStruct && !slices.Contains(path, a.Copies)
		}) {
			return true
		}
	}
	return false
}

func (w *wiring) describe(path []*types.Var) metadata.ServerField {
	var names []string
	for _, f := range path {
		names = append(names, f.Name())
	}

	var uses []metadata.NilUse
	for _, use := range w.fields.NilUses(path[len(path)-1]) {
		var lines []string
		for _, pos := range use.Stack {
			at := w.source.Fset.Position(pos)
			lines = append(lines, fmt.Sprintf("%s:%d", filepath.Base(at.Filename), at.Line))
		}
		if w.tested.has(use.Stack[len(use.Stack)-1]) {
			uses = append(uses, metadata.NilUse{Lines: lines, Panic: use.Panic})
		}
	}

	// They become part of a module's bytes.
	compare := func(a, b metadata.NilUse) int {
		return cmp.Or(slices.Compare(a.Lines, b.Lines), cmp.Compare(a.Panic, b.Panic))
	}
	slices.SortFunc(uses, compare)
	uses = slices.CompactFunc(uses, func(a, b metadata.NilUse) bool { return compare(a, b) == 0 })
	return metadata.ServerField{Path: strings.Join(names, "."), Uses: uses}
}
