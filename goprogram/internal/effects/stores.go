package effects

import (
	"go/token"
	"go/types"
	"maps"
	"slices"

	"golang.org/x/tools/go/ssa"
)

// Fields is an index of the reads and writes of all struct fields in a graph. It is field-based: it does not tell the
// instances of one struct type apart.
type Fields struct {
	graph *Graph
	// positions has the position of each instruction, also of an implicit one.
	positions map[ssa.Instruction]token.Pos
	// selections has the FieldAddr and Field instructions of each field.
	selections map[*types.Var][]ssa.Value
	// overwrites has, for each field, the stores of a whole struct that contains it.
	overwrites map[*types.Var][]*ssa.Store
	// callers has the calls that may run each function.
	callers map[*ssa.Function][]ssa.CallInstruction
}

// Fields returns the index of g, which is empty if the analysis has failed. The order of its results is not defined.
func (g *Graph) Fields() *Fields {
	f := &Fields{graph: g, positions: map[ssa.Instruction]token.Pos{}, selections: map[*types.Var][]ssa.Value{},
		overwrites: map[*types.Var][]*ssa.Store{}, callers: map[*ssa.Function][]ssa.CallInstruction{}}
	g.guard(func() {
		for _, fn := range slices.Concat(slices.Collect(maps.Values(g.byFile))...) {
			for pos, instr := range instructions(fn) {
				f.positions[instr] = pos
				f.index(instr)
			}
		}
	})
	return f
}

func (f *Fields) index(instr ssa.Instruction) {
	switch instr := instr.(type) {
	case *ssa.Store:
		if whole, ok := instr.Val.Type().Underlying().(*types.Struct); ok {
			for field := range whole.Fields() {
				f.overwrites[field.Origin()] = append(f.overwrites[field.Origin()], instr)
			}
		}
	case ssa.CallInstruction:
		for _, c := range f.graph.calleesOf(instr) {
			f.callers[c.Function] = append(f.callers[c.Function], instr)
		}
	case ssa.Value:
		if field := selectedField(instr); field != nil {
			f.selections[field] = append(f.selections[field], instr)
		}
	}
}

// Assignment is one value that a statement may give to a field. A setter has one Assignment for each of its callers.
type Assignment struct {
	// Pos is the position of the statement.
	Pos token.Pos
	// From is the position of the outermost call that has passed the value towards the statement, or else Pos.
	From token.Pos
	// InNewStruct is set if the function with the statement has itself allocated the struct.
	InNewStruct bool

	// IsNil is set if the value is nil, or the zero value of a struct or an array.
	IsNil bool
	// IsMade is set if the value is a new object, a function, or the result of a call.
	IsMade bool
	// Copies is the field from which the value was read, or nil.
	Copies *types.Var
}

// Assignments returns the assignments that name a field. A call that gets the field's address counts as one with
// IsMade, unless the field is a struct.
func (f *Fields) Assignments(field *types.Var) (all []Assignment) {
	for _, selection := range f.selections[field] {
		if _, isAddress := selection.(*ssa.FieldAddr); !isAddress {
			continue
		}
		_, isStruct := field.Type().Underlying().(*types.Struct) // each call of its methods takes the address

		for _, user := range *selection.Referrers() {
			switch user := user.(type) {
			case *ssa.Store:
				if user.Addr == selection {
					all = append(all, f.assignmentsBy(user, field)...)
				}
			case ssa.CallInstruction, *ssa.MakeInterface:
				if pos := f.positions[user]; !isStruct {
					all = append(all, Assignment{Pos: pos, From: pos, InNewStruct: isInFreshStruct(selection),
						IsMade: true})
				}
			}
		}
	}
	return all
}

// Overwrites returns the assignments of whole structs that have a field.
func (f *Fields) Overwrites(field *types.Var) (all []Assignment) {
	for _, store := range f.overwrites[field] {
		all = append(all, f.assignmentsBy(store, field)...)
	}
	return all
}

// isInFreshStruct reports whether an address lies in memory that its function has allocated.
func isInFreshStruct(address ssa.Value) bool {
	if part, ok := address.(*ssa.FieldAddr); ok {
		return isInFreshStruct(part.X)
	}
	_, isNew := address.(*ssa.Alloc)
	return isNew
}

// assignmentsBy traces the value of a store back through its copies, and returns an Assignment for each origin.
func (f *Fields) assignmentsBy(store *ssa.Store, field *types.Var) (all []Assignment) {
	seen := map[ssa.Value]bool{}
	var trace func(v ssa.Value, from token.Pos)
	trace = func(v ssa.Value, from token.Pos) {
		if sources := f.sourcesOf(v, from); sources == nil {
			a := describeValue(v, field)
			a.Pos, a.From = f.positions[store], from
			a.InNewStruct = isInFreshStruct(store.Addr)
			all = append(all, a)
		} else if !seen[v] {
			seen[v] = true
			for _, s := range sources {
				trace(s.value, s.from)
			}
		}
	}
	trace(store.Val, f.positions[store])
	return all
}

// passedValue is a value with its Assignment.From.
type passedValue struct {
	value ssa.Value
	from  token.Pos
}

// sourcesOf returns the values of which v is a copy, by a conversion, a local variable or a parameter.
func (f *Fields) sourcesOf(v ssa.Value, from token.Pos) (sources []passedValue) {
	switch v := v.(type) {
	case *ssa.Phi, *ssa.ChangeType, *ssa.ChangeInterface:
		for _, operand := range v.(ssa.Instruction).Operands(nil) {
			sources = append(sources, passedValue{*operand, from})
		}
	case *ssa.Parameter:
		i := slices.Index(v.Parent().Params, v)
		for _, call := range f.callers[v.Parent()] {
			sources = append(sources, passedValue{operandsOf(call)[i], f.positions[call]})
		}
	case *ssa.UnOp:
		if variable, isLocal := v.X.(*ssa.Alloc); isLocal {
			for _, user := range *variable.Referrers() {
				if store, ok := user.(*ssa.Store); ok && store.Addr == variable {
					sources = append(sources, passedValue{store.Val, from})
				}
			}
		}
	}
	return sources
}

// describeValue classifies a value v that is assigned to a field, or to the struct around it. It sets only IsNil,
// IsMade and Copies.
func describeValue(v ssa.Value, field *types.Var) Assignment {
	switch v := v.(type) {
	case *ssa.Const:
		return Assignment{IsNil: v.Value == nil}
	case *ssa.Alloc, *ssa.Call, *ssa.Function, *ssa.MakeChan, *ssa.MakeClosure, *ssa.MakeInterface, *ssa.MakeMap,
		*ssa.MakeSlice:
		return Assignment{IsMade: true}
	case *ssa.Extract:
		return describeValue(v.Tuple, field)
	case *ssa.UnOp:
		if fn := v.Parent(); fn.Signature.Recv() != nil && v.X == fn.Params[0] { // a copy of the whole receiver
			return Assignment{Copies: field}
		}
		return Assignment{Copies: selectedField(v.X)}
	}
	return Assignment{Copies: selectedField(v)}
}
