package effects

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// maxDepth limits the fields of a path. Deeper data is not followed.
const maxDepth = 6

// fieldPath has the fields that lead from a value to some of its data, and then nils. It omits pointers and keys.
type fieldPath [maxDepth]*types.Var

// pathThrough returns the path with these fields, unless they are too many.
func pathThrough(fields ...[]*types.Var) (p fieldPath, ok bool) {
	all := slices.Concat(fields...)
	copy(p[:], all)
	return p, len(all) <= maxDepth
}

func (p fieldPath) fields() []*types.Var {
	if end := slices.Index(p[:], nil); end >= 0 {
		return p[:end]
	}
	return p[:]
}

// selectedField returns the field that v selects, or nil.
func selectedField(v ssa.Value) *types.Var {
	switch v := v.(type) {
	case *ssa.FieldAddr:
		return fieldAt(v.X.Type(), v.Field)
	case *ssa.Field:
		return fieldAt(v.X.Type(), v.Field)
	}
	return nil
}

func fieldAt(t types.Type, i int) *types.Var {
	if s, ok := gotypes.WithoutPointer(t).Underlying().(*types.Struct); ok {
		return s.Field(i).Origin()
	}
	return nil // t is a type parameter
}

// wholeOf returns the value of which v is a part, an element, the target or a conversion, or else nil.
func wholeOf(v ssa.Value) ssa.Value {
	switch v := v.(type) {
	case *ssa.UnOp:
		if v.Op == token.MUL {
			return v.X
		}
	case *ssa.FieldAddr, *ssa.Field, *ssa.IndexAddr, *ssa.Index, *ssa.Lookup, *ssa.Slice, *ssa.Range, *ssa.Next,
		*ssa.Extract, *ssa.ChangeType, *ssa.MakeInterface, *ssa.ChangeInterface, *ssa.TypeAssert:
		return *v.(ssa.Instruction).Operands(nil)[0]
	}
	return nil
}

// holder is a parameter, a variable or new memory, with the fields that lead from there to some other value.
type holder struct {
	base   ssa.Value
	fields []*types.Var
}

// holdersOf returns the ways by which a function has reached the memory that v refers to, one for each base.
// With isLoaded, it returns those for a pointer that is read from that memory.
func (g *Graph) holdersOf(v ssa.Value, isLoaded bool) []holder {
	t := &trace{Graph: g, seen: map[ssa.Value]bool{}}
	t.visit(v, nil, isLoaded)
	return t.holders
}

// trace is the state of one holdersOf.
type trace struct {
	*Graph
	seen    map[ssa.Value]bool
	holders []holder
}

// visit goes from v towards its bases.
func (t *trace) visit(v ssa.Value, fields []*types.Var, isLoaded bool) {
	if t.seen[v] {
		return
	}
	t.seen[v] = true

	if whole := wholeOf(v); whole != nil {
		if field := selectedField(v); field != nil {
			fields = append([]*types.Var{field}, fields...)
		}
		_, isLoad := v.(*ssa.UnOp)
		t.visit(whole, fields, isLoaded || isLoad)
		return
	}

	t.holders = append(t.holders, holder{base: v, fields: fields})
	switch v := v.(type) {
	case *ssa.Phi:
		for _, edge := range v.Edges {
			t.visit(edge, fields, isLoaded)
		}
	case *ssa.Alloc: // a copy shares only the memory that it refers to
		for _, use := range *v.Referrers() {
			if store, ok := use.(*ssa.Store); ok && store.Addr == v && isLoaded {
				t.visit(store.Val, fields, isLoaded)
			}
		}
	case *ssa.Call:
		t.visitCall(v, fields)
	}
}

func (t *trace) visitCall(call *ssa.Call, fields []*types.Var) {
	args := operandsOf(call)
	bodies, libraries := t.targetsOf(call)
	for _, fn := range libraries { // as in callLibrary, a method usually returns a part of its receiver
		if fn.Signature().Recv() != nil && len(args) > 0 && !t.guessWrites(fn, args).copies {
			t.visit(args[0], fields, true)
		}
	}
	for _, fn := range bodies {
		for _, h := range t.resultHolders(fn) {
			t.visit(args[indexOf(fn.Params, h.base)], slices.Concat(h.fields, fields), true)
		}
	}
}

// resultHolders returns the holders of the results of fn that are its parameters. A recursive call gets none.
func (g *Graph) resultHolders(fn *ssa.Function) []holder {
	if holders, isKnown := g.returned[fn]; isKnown {
		return holders
	}
	g.returned[fn] = nil

	t := &trace{Graph: g, seen: map[ssa.Value]bool{}}
	for _, instr := range instructions(fn) {
		if exit, ok := instr.(*ssa.Return); ok {
			for _, result := range exit.Results {
				if !IsImmutable(result.Type()) {
					t.visit(result, nil, false)
				}
			}
		}
	}
	g.returned[fn] = slices.DeleteFunc(t.holders, func(h holder) bool { return indexOf(fn.Params, h.base) < 0 })
	return g.returned[fn]
}

// operandsOf returns the arguments of a call, beginning with the receiver if there is one.
func operandsOf(call ssa.CallInstruction) []ssa.Value {
	common := call.Common()
	if common.IsInvoke() {
		return append([]ssa.Value{common.Value}, common.Args...)
	}
	return common.Args
}

// targetsOf returns the functions that a call is likely to run: those with a body, and those of libraries.
func (g *Graph) targetsOf(call ssa.CallInstruction) (bodies []*ssa.Function, libraries []*types.Func) {
	callees := g.calleesOf(call)
	if callees == nil && call.Common().IsInvoke() {
		return nil, []*types.Func{call.Common().Method}
	}
	for _, c := range callees {
		if fn := withoutBody(c.Function); fn != nil {
			libraries = append(libraries, fn)
		} else if c.limit >= Likely {
			bodies = append(bodies, c.Function)
		}
	}
	return bodies, libraries
}

// changedBy returns the argument whose data a library's function is likely to change, or nil.
func (g *Graph) changedBy(fn *types.Func, args []ssa.Value) ssa.Value {
	guess := g.guessWrites(fn, args)
	if guess.effect != Writes || guess.toTarget < Likely || len(args) == 0 || handleName.MatchString(fn.Name()) {
		return nil
	}
	return args[guess.target]
}

// instancesOf returns the function of a declaration and its generic instances, or none if the analysis has failed.
// The summaries of all that they call are then complete.
func (g *Graph) instancesOf(decl *ast.FuncDecl) []*ssa.Function {
	var functions []*ssa.Function
	g.guard(func() {
		functions = slices.DeleteFunc(g.functionsIn(decl), func(fn *ssa.Function) bool { return fn.Syntax() != decl })
		g.complete(functions)
	})
	if g.Failure != nil {
		return nil
	}
	return functions
}
