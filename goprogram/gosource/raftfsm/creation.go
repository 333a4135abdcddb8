package raftfsm

import (
	"cmp"
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// Creation describes how a machine is created for a native run, and which types it consists of. The machine comes from
// a test's lockstepFSM, which may return an interface or a wrapper, or else from the adapter of a module.
type Creation struct {
	// Function creates the machine. It is the test's lockstepFSM, or AdapterNew for the machine of a module.
	Function *types.Func
	// Result is the machine that Function returns. With IsGuess, it is the likeliest of the user's machines, or nil.
	Result *Machine
	// IsGuess is set if the source does not show the type of Result.
	IsGuess bool
	// Appliers has the machines that may get the entries, and whose Apply is in the user's source: Result, and the
	// machines that it may wrap. The outermost comes first. A mock is among them only if it is all that Function
	// creates.
	Appliers []*Machine
	// Raft is the import path of the machine's package raft.
	Raft string
	// Known has the DynamicName of each of the user's machines.
	Known []string

	source *Source
	// code has the declarations that Function may run.
	code []ast.Node
}

// DynamicName returns the machine's type as fmt's %T does, without a star and type arguments.
func (m *Machine) DynamicName() string { return m.Type.Obj().Pkg().Name() + "." + m.Name() }

// CreationOf returns the Creation of own, the result of TestFunction, and makes the package of its first applier the
// Root. It returns nil if own has a wrong signature. dynamicName is the type that own returned in an earlier run, or
// "".
func (s *Source) CreationOf(own *types.Func, dynamicName string) *Creation {
	results, _ := gotypes.Results(own)
	isCallable := takesTest(own) && own.Signature().TypeParams() == nil
	if !isCallable || len(results) != 1 || !types.IsInterface(results[0]) && s.machineOf(results[0]) == nil {
		return nil
	}

	c := &Creation{Function: own, Result: s.machineOf(s.concreteResult(own)), source: s, code: s.Reach(own)}

	// If the source does not show the result's type, the earlier run may.
	all := s.machines()
	for _, m := range all {
		c.Known = append(c.Known, m.DynamicName())
		if c.Result == nil && m.DynamicName() == dynamicName {
			c.Result = m
		}
	}
	c.findAppliers(all)

	// The type of Apply's parameter shows which fork of raft is in use. That of the machine takes precedence.
	c.Raft = library.HashicorpRaft
	if log := logTypeOf(gotypes.Method(results[0], "Apply")); log != nil {
		c.Raft = log.Obj().Pkg().Path()
	}
	if c.Result == nil {
		return c
	}
	c.Raft = c.Result.logType.Obj().Pkg().Path()

	for _, m := range c.Machines() {
		m.Constructor = own
	}
	if root := s.CheckedOf(c.Machines()[0].Type.Obj().Pkg()); root != nil {
		s.Root = root
	}
	c.Result.Base = s.baseOf(c.Result.Type)
	return c
}

// MachineNamed returns the machine of a built module, given the names in its metadata. It returns nil if the source
// lacks one of them. Find could choose another machine or constructor, since the host compiles other files.
func (s *Source) MachineNamed(typeName, constructor string) *Machine {
	if constructor == Function && s.userFunction() != nil {
		m, _ := s.machineReturnedBy(s.userFunction())
		return m
	}

	m := ordered.Find(s.Candidates(), func(m *Machine) bool { return m.Name() == typeName })
	if m == nil || constructor == "" {
		return m
	}
	m.Constructor = ordered.Find(m.constructors(), func(fn *types.Func) bool { return fn.Name() == constructor })
	if m.Constructor == nil {
		return nil
	}
	return m
}

// AdapterCreation returns the Creation of a machine whose adapter is in the root package.
func (m *Machine) AdapterCreation() *Creation {
	s := m.source
	c := &Creation{Function: s.Root.Types.Scope().Lookup(AdapterNew).(*types.Func), Result: m,
		Raft: m.logType.Obj().Pkg().Path(), source: s, code: s.Reach(m.Constructor)}
	if s.FuncDecl(m.Apply) != nil {
		c.Appliers = []*Machine{m}
	}
	return c
}

// takesTest reports whether the only parameter of fn is a testing.TB or a *testing.T.
func takesTest(fn *types.Func) bool {
	return fn.Signature().Params().Len() == 1 &&
		slices.Contains([]string{"testing.TB", "*testing.T"}, types.Unalias(paramOf(fn)).String())
}

// Machines returns the Appliers and the Result, each once.
func (c *Creation) Machines() []*Machine {
	if c.Result == nil {
		return nil
	}
	return ordered.Add(slices.Clone(c.Appliers), c.Result)
}

// TestFunction returns the lockstepFSM in a test file, or nil. The package may have another one for WebAssembly.
func (s *Source) TestFunction() *types.Func {
	for _, p := range s.UserPackages {
		if own, ok := p.Types.Scope().Lookup(Function).(*types.Func); ok && s.IsTest(own.Pos()) {
			return own
		}
	}
	return nil
}

// machines returns the machines of all the user's packages, including the tests' mocks.
func (s *Source) machines() (all []*Machine) {
	for _, p := range s.UserPackages {
		for _, n := range gotypes.Objects[*types.TypeName](p.Types) {
			if m := s.machineOf(n.Type()); m != nil && !n.IsAlias() {
				all = append(all, m)
			}
		}
	}
	return all
}

// findAppliers sets c.Appliers, and guesses a missing c.Result.
//
// A machine counts if the code of c.Function mentions it, even on a path that never runs. The machine whose Apply
// reaches the most code comes first, since a wrapper reaches what it wraps, and a stub reaches little.
func (c *Creation) findAppliers(all []*Machine) {
	s, mentioned := c.source, map[types.Object]bool{}
	for _, o := range s.Uses(c.code...) {
		mentioned[o] = true
	}
	created := slices.DeleteFunc(slices.Clone(all), func(m *Machine) bool { return !mentioned[m.Type.Obj()] })
	if c.Result == nil && len(created) == 0 { // it may call a function value that other code has set
		created = all
	}

	size := map[*Machine]int{}
	for _, m := range created {
		size[m] = len(s.reachWith(c.code, m.Apply, m.ApplyBatch))
	}
	slices.SortStableFunc(created, func(a, b *Machine) int { return cmp.Compare(size[b], size[a]) })

	isProduction := func(m *Machine) bool { return s.FuncDecl(m.Apply) != nil && !s.IsTest(m.Apply.Pos()) }
	if c.Result == nil {
		c.IsGuess = true
		c.Result = cmp.Or(ordered.Find(created, isProduction), cmp.Or(created...))
	}
	if c.Result == nil {
		return
	}

	// A wrapper that embeds a machine has the same Apply, and counts once.
	for _, m := range append([]*Machine{c.Result}, created...) {
		sharesApply := func(other *Machine) bool { return other.Apply.Origin() == m.Apply.Origin() }
		if isProduction(m) && !slices.ContainsFunc(c.Appliers, sharesApply) {
			c.Appliers = append(c.Appliers, m)
		}
	}
	if c.Appliers == nil && s.FuncDecl(c.Result.Apply) != nil {
		c.Appliers = []*Machine{c.Result}
	}
}

// Kinds returns the branches of the first applier that dispatches on the kind of command, or nil. It leaves out the
// handlers and the types of command that only the tests have, and the adapter, which may implement an interface too.
func (c *Creation) Kinds() []Branch { return c.choice(c.source.Branches) }

// LargestDispatch is like Kinds, for Source.LargestDispatch.
func (c *Creation) LargestDispatch() []Branch { return c.choice(c.source.LargestDispatch) }

// choice implements Kinds and LargestDispatch. find returns the branches of one Apply or ApplyBatch.
func (c *Creation) choice(find func(apply *types.Func) []Branch) []Branch {
	s := c.source
	for _, m := range c.Appliers {
		isForeign := func(b Branch) bool {
			pos := b.Body[0].Pos()
			isAdapter := !slices.Contains(s.PackageAt(pos).ListedFiles(), s.FileAt(pos))
			return isAdapter || s.IsTest(pos) && !s.IsTest(m.Apply.Pos())
		}
		for _, apply := range []*types.Func{m.ApplyBatch, m.Apply} {
			if branches := slices.DeleteFunc(find(apply), isForeign); len(branches) >= 2 {
				return branches
			}
		}
	}
	return nil
}
