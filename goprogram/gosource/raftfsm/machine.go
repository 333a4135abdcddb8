package raftfsm

import (
	"fmt"
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Machine is a type of the user's with the methods of a raft.FSM.
type Machine struct {
	// Type is the type that the program's state points to.
	Type *types.Named
	// These are the user's methods. ApplyBatch is nil unless the machine is a raft.BatchingFSM.
	Apply, ApplyBatch, Snapshot, Restore *types.Func
	// Base is Store if Type is declared as `type fsm Store`, and otherwise nil.
	Base *types.Named
	// Constructor creates the machine or its Base. It is nil if the machine starts as its zero value.
	Constructor *types.Func

	// logType is raft.Log, in the package raft that the machine uses.
	logType *types.Named
	source  *Source
}

// Candidates returns the machines among the types of the root package, without their constructors.
func (s *Source) Candidates() (machines []*Machine) {
	for _, n := range gotypes.Objects[*types.TypeName](s.Root.Types) {
		if m := s.machineOf(n.Type()); m != nil && !n.IsAlias() && !s.hides(n) {
			machines = append(machines, m)
		}
	}
	return machines
}

func (s *Source) hides(o types.Object) bool {
	return s.Hides != nil && o.Pkg() == s.Root.Types && s.Hides(o)
}

// Find returns the machine of the root package, or why it cannot run as WebAssembly. It returns neither if the package
// has no machine.
func (s *Source) Find() (*Machine, *Refusal) {
	if own := s.userFunction(); own != nil {
		m, refusal := s.machineReturnedBy(own)
		if refusal != nil {
			return nil, refusal
		}
		return m, m.obstacle(own)
	}

	candidates := s.Candidates()
	if len(candidates) == 0 {
		return nil, nil
	}
	m := candidates[0]
	if len(candidates) > 1 {
		var names []string
		for _, c := range candidates {
			names = append(names, c.Name())
		}
		return nil, m.askForFunction(m.Type.Obj().Pos(), "it is one of several ("+strings.Join(names, ", ")+")")
	}

	// A lockstepFSM for a module would not help a machine that needs a disk, so an obstacle takes precedence over this
	// refusal.
	refusal := m.chooseConstructor()
	constructors := m.constructors()
	if m.Constructor != nil {
		constructors = []*types.Func{m.Constructor}
	}
	if obstacle := m.obstacle(constructors...); obstacle != nil {
		return nil, obstacle
	}
	return m, refusal
}

// userFunction returns the lockstepFSM of the root package, or nil.
func (s *Source) userFunction() *types.Func {
	own, _ := s.Root.Types.Scope().Lookup(Function).(*types.Func)
	return own
}

// machineReturnedBy returns the machine that the user's lockstepFSM returns, or why a module cannot use it.
func (s *Source) machineReturnedBy(own *types.Func) (*Machine, *Refusal) {
	results, _ := gotypes.Results(own)
	isCallable := own.Signature().Params().Len() == 0 && own.Signature().TypeParams() == nil
	var m *Machine
	if len(results) == 1 && isCallable {
		m = s.machineOf(s.concreteResult(own))
	}

	switch {
	case m == nil:
		return nil, &Refusal{Pos: own.Pos(), Reason: fmt.Sprintf("want func %s() *T or (*T, error), where *T has the "+
			"methods Apply, Snapshot and Restore of a raft.FSM", Function)}
	case m.Type.Obj().Pkg() != s.Root.Types && !m.Type.Obj().Exported():
		return nil, &Refusal{Pos: own.Pos(), Reason: fmt.Sprintf("%s is unexported: move %s to package %s, and test that",
			m.Name(), Function, m.Type.Obj().Pkg().Name())}
	}
	m.Constructor = own
	return m, nil
}

// machineOf returns t, or the type that it points to, as a machine. It returns nil for any other type.
func (s *Source) machineOf(t types.Type) *Machine {
	named, ok := gotypes.WithoutPointer(t).(*types.Named)
	if !ok || types.IsInterface(named) {
		return nil
	}
	m := &Machine{Type: named, Apply: gotypes.Method(named, "Apply"), Snapshot: gotypes.Method(named, "Snapshot"),
		Restore: gotypes.Method(named, "Restore"), source: s}
	if m.logType = logTypeOf(m.Apply); m.logType == nil || !isSnapshot(m.Snapshot) || !isRestore(m.Restore) {
		return nil
	}

	if batch := gotypes.Method(named, "ApplyBatch"); hasArity(batch, 1, 1) &&
		types.Identical(paramOf(batch), types.NewSlice(paramOf(m.Apply))) &&
		types.Identical(resultOf(batch), types.NewSlice(resultOf(m.Apply))) {
		m.ApplyBatch = batch
	}
	m.Base = s.baseOf(named)
	return m
}

// LikeliestMachine returns the machine that lockstepFSM returns, or else the only candidate, or nil. Unlike Find, it
// does not check whether the machine can run, so it serves to write an outline.
func (s *Source) LikeliestMachine() *Machine {
	if own := s.userFunction(); own != nil {
		if m, _ := s.machineReturnedBy(own); m != nil {
			return m
		}
	}
	if candidates := s.Candidates(); len(candidates) == 1 {
		return candidates[0]
	}
	return nil
}

// RefusalCode returns the declarations that decide whether Find refuses the machine. If they have no type errors, a
// refusal holds even for a package that does not compile. If no constructor can be called, the constructors alone
// decide, and the other code only selects the message.
func (m *Machine) RefusalCode() []ast.Node {
	all := m.constructors()
	isCallable := func(fn *types.Func) bool { return m.whyUncallable(fn) == "" }
	if m.Constructor == nil && len(all) > 0 && !slices.ContainsFunc(all, isCallable) {
		return m.source.Reach(all...)
	}
	return m.source.Reach(append(m.Code(), all...)...)
}

// Name returns the name of the machine's type.
func (m *Machine) Name() string { return m.Type.Obj().Name() }

// Types returns Type, and Base if there is one.
func (m *Machine) Types() []*types.Named {
	if m.Base == nil {
		return []*types.Named{m.Type}
	}
	return []*types.Named{m.Type, m.Base}
}

// usesHost matches the functions that read a process's surroundings. It only adds a remark to a verdict, and lists
// the common ones: no remark does not mean that Apply reads none.
var usesHost = regexp.MustCompile(`^(os\.(Getenv|LookupEnv|Hostname|Getpid|Stat)|runtime\.NumCPU|net\.(Dial|Lookup)|` +
	`(net/http|\(\*net/http\.Client\))\.(Get|Post|Do))`)

// Untested returns a clause for each part of the machine that a pass of its module may seem to cover, but that no test
// exercises. They become metadata.FSM.Untested.
func (m *Machine) Untested() (clauses []string) {
	if m.ApplyBatch != nil {
		clauses = append(clauses, metadata.UntestedBatches)
	}
	if hasArity(gotypes.Method(m.Type, "StoreConfiguration"), 2, 0) {
		clauses = append(clauses, metadata.UntestedConfigurations)
	}

	s := m.source
	isOutside := func(fn *types.Func) bool { return s.usesFiles(effects.Yes)(fn) || usesHost.MatchString(fn.FullName()) }
	if _, fn := s.firstCall(s.reachWith(s.Reach(m.Constructor), m.Apply, m.ApplyBatch), isOutside); fn != nil {
		clauses = append(clauses,
			"Apply reaches "+qualifiedName(fn)+", which may differ between your replicas but not here")
	}
	return clauses
}

// Code returns the functions by which Raft and the adapter enter the user's code. Some of them may be nil.
func (m *Machine) Code() []*types.Func {
	return append(m.snapshotCode(), m.Apply, m.ApplyBatch, m.Constructor)
}

// snapshotCode returns Snapshot and Restore, and the methods Persist and Release of raft.FSMSnapshot.
func (m *Machine) snapshotCode() []*types.Func {
	snapshot := resultOf(m.Snapshot)
	return []*types.Func{m.Snapshot, m.Restore, gotypes.Method(snapshot, "Persist"), gotypes.Method(snapshot, "Release")}
}

// logTypeOf returns the type raft.Log of an Apply with raft's signature, or nil. It goes by the shape and not by the
// import path, so that forks of hashicorp/raft count. So does any other library with that shape.
func logTypeOf(apply *types.Func) *types.Named {
	if !hasArity(apply, 1, 1) || !types.Identical(resultOf(apply), types.NewInterfaceType(nil, nil)) {
		return nil
	}
	log, ok := gotypes.WithoutPointer(paramOf(apply)).(*types.Named)
	if !ok || log.Obj().Name() != "Log" || !gotypes.IsPointer(paramOf(apply)) {
		return nil
	}
	if data := fieldOf(log, "Data"); data == nil || !gotypes.IsByteSlice(data.Type()) {
		return nil
	}
	return log
}

// isSnapshot reports whether fn has the signature of raft.FSM's Snapshot, with a sink like raft.SnapshotSink.
func isSnapshot(fn *types.Func) bool {
	if !hasArity(fn, 0, 2) || !gotypes.IsError(fn.Signature().Results().At(1).Type()) {
		return false
	}
	snapshot := resultOf(fn)
	persist, release := gotypes.Method(snapshot, "Persist"), gotypes.Method(snapshot, "Release")
	if !types.IsInterface(snapshot) || !hasArity(persist, 1, 1) || !hasArity(release, 0, 0) {
		return false
	}

	sink, ok := paramOf(persist).Underlying().(*types.Interface)
	return ok && !slices.ContainsFunc(slices.Collect(sink.Methods()), func(method *types.Func) bool {
		return !slices.Contains([]string{"Write", "Close", "ID", "Cancel"}, method.Name())
	})
}

// isRestore reports whether fn has the signature of raft.FSM's Restore.
func isRestore(fn *types.Func) bool {
	return hasArity(fn, 1, 1) && gotypes.IsIOType(paramOf(fn), "ReadCloser") && gotypes.IsError(resultOf(fn))
}

// fieldOf returns an exported field of t, or nil.
func fieldOf(t types.Type, name string) *types.Var {
	o, _, _ := types.LookupFieldOrMethod(t, true, nil, name)
	field, _ := o.(*types.Var)
	return field
}

func hasArity(fn *types.Func, params, results int) bool {
	return fn != nil && fn.Signature().Params().Len() == params && fn.Signature().Results().Len() == results
}

func paramOf(fn *types.Func) types.Type  { return fn.Signature().Params().At(0).Type() }
func resultOf(fn *types.Func) types.Type { return fn.Signature().Results().At(0).Type() }
