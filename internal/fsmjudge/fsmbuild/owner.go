package fsmbuild

import (
	"cmp"
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gosource"
	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/gosource/ordered"
	"github.com/lockstep-raft/lockstep/internal/gosource/raftfsm"
)

// owner is the set of the machines that a Raft or a raft.Config may serve.
type owner int

const (
	// otherMachine includes none at all.
	otherMachine owner = 1 << iota
	unknownMachine
	ownMachine

	noEvidence owner = 0
)

// trace follows a value backwards, on each path until judge has evidence.
func (f *flow) trace(start value, judge func(value) owner) (found owner) {
	ordered.Closure(func(v value) []value {
		if f.info.Types[v.expr].IsNil() {
			return nil
		}
		if o := judge(v); o != noEvidence {
			found |= o
			return nil
		}

		sources := f.sources(v)
		if sources == nil {
			found |= unknownMachine
		}
		return sources
	}, start)
	return found
}

// ownerOfRaft follows the receiver of a method in a package to its calls of NewRaft.
func (f *flow) ownerOfRaft(receiver ast.Expr, in *treePackage) owner {
	start := holder{expr: receiver}
	for _, field := range gotypes.Fields(gotypes.WithoutPointer(f.typeOf(receiver))) {
		if field.Embedded() && f.isRaftType(field.Type(), "Raft") {
			start = f.holderOf(field)
		}
	}

	startsHere := false
	found := f.trace(value{holder: start}, func(v value) owner {
		if call, _ := v.expr.(*ast.CallExpr); f.raftFunction(call) == "NewRaft" {
			startsHere = startsHere || slices.ContainsFunc(f.parse(in), func(file *ast.File) bool {
				return gosource.Has(file, call.Pos())
			})
			return f.ownerOfStart(call, v)
		}
		return noEvidence
	})

	// The field of a shared node has the Rafts of all services, but each service reads only its own.
	if isShared := found&ownMachine != 0 && found&otherMachine != 0; isShared && !startsHere {
		return unknownMachine
	}
	return found
}

// usesOfConfig returns the values that see a change of a configuration. A function's result is taken to be a new one.
func (f *flow) usesOfConfig(config ast.Expr) []value {
	aliases := ordered.Closure(func(v value) []value {
		_, isCall := v.expr.(*ast.CallExpr)
		if isCopy := v.variable != nil && gotypes.IsStruct(v.variable.Type()); isCall || isCopy {
			return nil
		}
		return f.sources(v)
	}, value{holder: holder{expr: config}})
	return ordered.Closure(f.targets, aliases...)
}

// ownerOfConfig looks for the functions of raft among the uses of a configuration.
func (f *flow) ownerOfConfig(uses []value) (found owner) {
	for _, v := range uses {
		if v.variable != nil && f.from[v.holder] == nil { // as the parameter of an interface's method
			found |= unknownMachine
		}

		for _, m := range f.from[v.holder] {
			switch name := f.raftFunction(m.call); {
			case name == "NewRaft":
				found |= f.ownerOfStart(m.call, v)
			case name == "GetConfiguration", name == "RecoverCluster", name == "BootstrapCluster": // they start no node
				found |= otherMachine
			case name == "" && m.to == holder{}:
				found |= unknownMachine
			}
		}
	}
	return found
}

// ownerOfStart follows the machine of a call of NewRaft, which the path of v has reached.
func (f *flow) ownerOfStart(call *ast.CallExpr, v value) owner {
	const machineArg = 1
	if len(call.Args) <= machineArg {
		return unknownMachine
	}
	v.holder = holder{expr: call.Args[machineArg]}
	return cmp.Or(f.trace(v, f.judgeMachine), otherMachine) // or it is nil
}

// judgeMachine has evidence once a value has the concrete type of a machine.
func (f *flow) judgeMachine(v value) owner {
	t := f.typeOf(v.expr)
	if results, ok := t.(*types.Tuple); ok && v.result < results.Len() {
		t = results.At(v.result).Type()
	}
	if types.IsInterface(t) || !f.takesEntries(t) {
		return noEvidence
	}

	isInServer := func(m *raftfsm.Machine) bool { return !f.in.Source.IsTest(m.Type.Obj().Pos()) }
	switch {
	case slices.ContainsFunc(f.partsOf(t), f.isOwnMachine):
		return ownMachine
	case f.mayHoldMachine(t): // the literal of a wrapper leads on to its machine
		return noEvidence
	case f.in.IsGuess, !slices.ContainsFunc(f.in.Machines(), isInServer):
		return unknownMachine
	}
	return otherMachine
}

// partsOf returns a type and all within it. A machine that keeps its Raft is no wrapper, so that has no parts.
func (t *tree) partsOf(whole types.Type) []types.Type {
	return ordered.Closure(func(part types.Type) []types.Type {
		if t.isRaftType(part, "Raft") {
			return nil
		}
		return gotypes.Parts(part)
	}, types.Unalias(whole))
}

// mayHoldMachine reports whether a type has an interface or a function that can stand for any machine.
func (t *tree) mayHoldMachine(whole types.Type) bool {
	return slices.ContainsFunc(t.partsOf(whole), func(part types.Type) bool {
		return (types.IsInterface(part) || gotypes.Is[*types.Signature](part)) && t.takesEntries(part)
	})
}

// wrappedField returns the one field in which a machine may hold another, or nil.
func (t *tree) wrappedField(wrapper types.Type) *types.Var {
	if !t.takesEntries(wrapper) {
		return nil
	}
	fields := slices.DeleteFunc(gotypes.Fields(wrapper), func(v *types.Var) bool { return !t.mayHoldMachine(v.Type()) })
	if len(fields) != 1 {
		return nil
	}
	return fields[0]
}

func (t *tree) isOwnMachine(of types.Type) bool {
	return slices.ContainsFunc(t.in.Machines(), func(m *raftfsm.Machine) bool {
		return gotypes.QualifiedName(m.Type) == gotypes.QualifiedName(of)
	})
}

// takesEntries reports whether a function, or the method Apply of a type, has a *raft.Log as its first parameter.
func (t *tree) takesEntries(of types.Type) bool {
	if apply := gotypes.Method(of, "Apply"); apply != nil {
		of = apply.Type()
	}
	signature, ok := of.Underlying().(*types.Signature)
	return ok && signature.Params().Len() > 0 && t.isRaftType(signature.Params().At(0).Type(), "Log")
}

func (t *tree) isRaftType(of types.Type, name string) bool {
	return gotypes.IsNamed(gotypes.WithoutPointer(of), t.in.Raft, name)
}

// raftFunction returns the name of the callee if package raft declares it, and else "". call may be nil.
func (t *tree) raftFunction(call *ast.CallExpr) string {
	if call == nil {
		return ""
	}
	if o := t.info.Uses[gosource.NameOf(call.Fun)]; o != nil && o.Pkg() != nil && o.Pkg().Path() == t.in.Raft {
		return o.Name()
	}
	return ""
}
