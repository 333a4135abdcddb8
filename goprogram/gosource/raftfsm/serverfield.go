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

// A server often sets some fields of its machine after the constructor has returned, such as a hook. If the build has
// guessed how to create the machine, those fields stay nil, and Apply may panic through no fault of the user's. This
// file finds such fields, with the lines that would panic, so that the panic is not reported as a violation.

// maxFieldDepth limits the fields in the path of a ServerField.
const maxFieldDepth = 4

// ServerFields returns the fields that the server can set, that no method of raft.FSM makes nil again, and whose nil
// may panic in tested code. It returns none if the user's lockstepFSM creates the machine. They excuse a panic, so in
// doubt a field is left out.
func (m *Machine) ServerFields() (found []metadata.ServerField) {
	if m.Constructor != nil && m.Constructor.Name() == Function {
		return nil
	}
	p := m.partitionCode()

	var visit func(t types.Type, outer []*types.Var)
	visit = func(t types.Type, outer []*types.Var) {
		for _, f := range gotypes.Fields(gotypes.WithoutPointer(t)) {
			if f = f.Origin(); !m.source.Owns(f.Pkg()) || slices.Contains(outer, f) {
				continue
			}
			path := append(slices.Clip(outer), f)
			if p.isServerField(path) {
				found = append(found, p.describe(path))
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

// codePartition divides the user's code into the part that tests run, and the part that only a server runs.
type codePartition struct {
	*Machine
	fields *effects.Fields
	// raftMethods has the code that each of Apply, ApplyBatch, StoreConfiguration, Snapshot and Restore reaches.
	raftMethods []region
	// creation has the code that the constructor reaches.
	creation region
	// tested has all code that tests run.
	tested region
	// server has the functions that tests do not run, and some helpers that they share with tested code.
	server region
	// hasUnseenServer is set if the code that starts Raft must be in a package that imports this one.
	hasUnseenServer bool
}

// calledIndirectly matches the functions that run in tests although Reach finds no call of them.
var calledIndirectly = regexp.MustCompile(`^(Invariant|AtRest|Marshal|Unmarshal|Gob)|^(Persist|Release|Push|Pop)$`)

func (m *Machine) partitionCode() *codePartition {
	s := m.source
	p := &codePartition{Machine: m, fields: s.Whole().Fields(), creation: s.Reach(m.Constructor)}
	roots := []*types.Func{m.Apply, m.ApplyBatch, gotypes.Method(m.Type, "StoreConfiguration"), m.Snapshot, m.Restore}
	for _, method := range roots {
		p.raftMethods = append(p.raftMethods, s.reachWith(p.creation, method))
	}

	// Tests also run the constructor, the getters, the properties, and the methods that libraries call.
	roots = append(roots, m.Constructor)
	for _, decl := range s.Functions() {
		fn := s.Info.Defs[decl.Name].(*types.Func)
		if decl.Recv != nil && (calledIndirectly.MatchString(fn.Name()) || m.isLikeGetter(fn)) {
			roots = append(roots, fn)
		}
	}
	p.tested = s.Reach(roots...)

	// The server may share a helper with Restore, such as one that opens a store. Such a helper counts as the server's
	// too, unless entries reach it or it is one of the roots.
	ofEntries := s.reachWith(p.creation, m.Apply, m.ApplyBatch)
	isTested := func(decl ast.Node) bool {
		return slices.Contains(ofEntries, decl) ||
			slices.ContainsFunc(roots, func(root *types.Func) bool { return s.FuncDecl(root) == decl })
	}
	adapter := s.Root.Types.Scope().Lookup(AdapterNew)
	for _, decl := range s.Functions() {
		isAdapter := adapter != nil && s.FileAt(adapter.Pos()) == s.FileAt(decl.Pos())
		if !isAdapter && !s.IsTest(decl.Pos()) && !p.tested.has(decl.Pos()) {
			p.server = append(append(p.server, decl), slices.DeleteFunc(s.FunctionsNamedIn(decl), isTested)...)
		}
	}

	_, start := s.firstCall(p.server, func(fn *types.Func) bool { return fn.Name() == "NewRaft" })
	isExported := m.Type.Obj().Exported() || m.Constructor != nil && m.Constructor.Exported()
	p.hasUnseenServer = start == nil && isExported && s.Root.Name != "main"
	return p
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

// isServerField reports whether the last field of a path can be nil, is set by the server, and is not cleared by a
// method of raft.FSM.
func (p *codePartition) isServerField(path []*types.Var) bool {
	field := path[len(path)-1]
	switch field.Type().Underlying().(type) {
	case *types.Basic, *types.Struct, *types.Array:
		return false
	case *types.Slice: // one that entries fill may well be empty on a server too
		if p.assignmentsIn(slices.Concat(p.raftMethods...), field) != nil {
			return false
		}
	}

	// A struct of options may be set as a whole.
	isSet := p.serverSets(field) || (field.Exported() && !isCollection(field) &&
		slices.ContainsFunc(path, func(f *types.Var) bool { return p.serverSets(f) }))
	return isSet && !slices.ContainsFunc(p.raftMethods, func(method region) bool { return p.clears(method, path) })
}

// isCollection reports whether a field is likely to be data, and exported only for an encoder.
func isCollection(f *types.Var) bool {
	return gotypes.Is[*types.Map](f.Type()) || gotypes.Is[*types.Slice](f.Type())
}

// serverSets reports whether the server can give a field a value, also through an argument or a field of the
// constructor's options. copies has the fields that this field is copied to, and ends the recursion.
func (p *codePartition) serverSets(field *types.Var, copies ...*types.Var) bool {
	if slices.Contains(copies, field) {
		return false
	}

	// An importing package is not loaded, so no source shows what it sets. It is assumed to set only the exported
	// fields that hold a function, an interface or a library's object, and that no method of raft.FSM assigns.
	named, _ := gotypes.WithoutPointer(field.Type()).(*types.Named)
	isFromLibrary := gotypes.IsPointer(field.Type()) && named != nil && !p.source.Owns(named.Obj().Pkg())
	isHook := gotypes.Is[*types.Signature](field.Type()) || types.IsInterface(field.Type()) || isFromLibrary
	isOpen := field.Exported() && (p.hasUnseenServer || copies != nil)
	if isHook && isOpen && p.assignmentsIn(slices.Concat(p.raftMethods...), field) == nil {
		return true
	}

	return slices.ContainsFunc(p.fields.Assignments(field), func(a effects.Assignment) bool {
		switch {
		case a.IsNil || a.Copies == field:
			return false
		case p.server.has(a.From):
			return true
		}
		return a.Copies != nil && p.creation.has(a.Pos) && p.serverSets(a.Copies, append(copies, field)...)
	})
}

// assignmentsIn returns the assignments to a field that lie in code, together with the call that supplies their value.
func (p *codePartition) assignmentsIn(code region, field *types.Var) (found []effects.Assignment) {
	for _, a := range p.fields.Assignments(field) {
		if code.has(a.Pos) && code.has(a.From) {
			found = append(found, a)
		}
	}
	return found
}

// clears reports whether a method may make the last field of a path nil, whatever the server has set. The method may
// replace the structs around the field without clearing it, if it copies the field's value into the new ones.
func (p *codePartition) clears(method region, path []*types.Var) bool {
	for i, field := range slices.Backward(path) {
		isKept := false
		for _, a := range p.assignmentsIn(method, field) {
			keeps := a.Copies == field || i == len(path)-1 && a.IsMade
			if !keeps && !a.InNewStruct {
				return true
			}
			isKept = isKept || keeps
		}
		if isKept {
			return false
		}

		if slices.ContainsFunc(p.fields.Overwrites(field), func(a effects.Assignment) bool {
			return method.has(a.Pos) && !a.InNewStruct && !slices.Contains(path, a.Copies)
		}) {
			return true
		}
	}
	return false
}

// describe returns the ServerField for a path, with the uses in tested code that would panic.
func (p *codePartition) describe(path []*types.Var) metadata.ServerField {
	var names []string
	for _, f := range path {
		names = append(names, f.Name())
	}

	var uses []metadata.NilUse
	for _, use := range p.fields.NilUses(path[len(path)-1]) {
		var lines []string
		for _, pos := range use.Stack {
			at := p.source.Fset.Position(pos)
			lines = append(lines, fmt.Sprintf("%s:%d", filepath.Base(at.Filename), at.Line))
		}
		if p.tested.has(use.Stack[len(use.Stack)-1]) {
			uses = append(uses, metadata.NilUse{Lines: lines, Panic: use.Panic})
		}
	}

	// The uses become part of a module's bytes, so their order must be fixed.
	compare := func(a, b metadata.NilUse) int {
		return cmp.Or(slices.Compare(a.Lines, b.Lines), cmp.Compare(a.Panic, b.Panic))
	}
	slices.SortFunc(uses, compare)
	uses = slices.CompactFunc(uses, func(a, b metadata.NilUse) bool { return compare(a, b) == 0 })
	return metadata.ServerField{Path: strings.Join(names, "."), Uses: uses}
}
