package effects

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// An access path, such as m.users[].name, is a base value and the fields that lead from it to some data. The points-to
// analysis ignores fields, so WrittenFields and the Tracker recover them here, by following SSA operands backwards.

// maxDepth limits the fields of a path. Deeper data is not followed.
const maxDepth = 6

// fieldPath has the fields that lead from a value to some of its data, padded with nils. It omits dereferences and
// indices. It is an array so that it can be a part of a map's key.
type fieldPath [maxDepth]*types.Var

// pathThrough returns the path with the fields of all lists. ok is false if they are more than maxDepth.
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

// selectedField returns the field whose address or value v is, or nil.
func selectedField(v ssa.Value) *types.Var {
	switch v := v.(type) {
	case *ssa.FieldAddr:
		return fieldAt(v.X.Type(), v.Field)
	case *ssa.Field:
		return fieldAt(v.X.Type(), v.Field)
	}
	return nil
}

// fieldAt returns field i of the struct that t is or points to.
func fieldAt(t types.Type, i int) *types.Var {
	if s, ok := gotypes.WithoutPointer(t).Underlying().(*types.Struct); ok {
		return s.Field(i).Origin()
	}
	return nil // t is a type parameter
}

// baseOperand returns the x if v is computed as x.f, x[i], *x, a slice of x, an item of a range over x or a conversion
// of x. Otherwise it returns nil.
func baseOperand(v ssa.Value) ssa.Value {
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

// accessPath is one way by which a function reaches some memory.
type accessPath struct {
	// base is the start of the path, such as a parameter, a variable or fresh memory.
	base ssa.Value
	// fields lead from base to the memory, the outermost first.
	fields []*types.Var
}

// accessPathsOf returns the access paths of the memory that v refers to, one for each base. With isLoaded, it returns
// those of the memory behind a pointer that is loaded from there.
func (g *Graph) accessPathsOf(v ssa.Value, isLoaded bool) []accessPath {
	t := &pathTracer{Graph: g, seen: map[ssa.Value]bool{}}
	t.visit(v, nil, isLoaded)
	return t.paths
}

// pathTracer is the state of one call of accessPathsOf or resultPaths.
type pathTracer struct {
	*Graph
	seen  map[ssa.Value]bool
	paths []accessPath
}

// visit goes from v towards its bases. fields lead from v to the memory, and isLoaded is set if a load lies between
// them.
func (t *pathTracer) visit(v ssa.Value, fields []*types.Var, isLoaded bool) {
	if t.seen[v] {
		return
	}
	t.seen[v] = true

	if operand := baseOperand(v); operand != nil {
		if field := selectedField(v); field != nil {
			fields = append([]*types.Var{field}, fields...)
		}
		_, isLoad := v.(*ssa.UnOp)
		t.visit(operand, fields, isLoaded || isLoad)
		return
	}

	// v is a base. A phi, a local variable or the result of a call may stand for further bases.
	t.paths = append(t.paths, accessPath{base: v, fields: fields})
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

// visitCall continues the path from the result of a call to the arguments that the result may be a part of.
func (t *pathTracer) visitCall(call *ssa.Call, fields []*types.Var) {
	args := operandsOf(call)
	bodies, libraries := t.likelyCallees(call)
	for _, fn := range libraries { // as in callLibrary, a method usually returns a part of its receiver
		if fn.Signature().Recv() != nil && len(args) > 0 && !t.guessWrites(fn, args).returnsCopy {
			t.visit(args[0], fields, true)
		}
	}

	for _, fn := range bodies {
		for _, p := range t.resultPaths(fn) {
			t.visit(args[indexOf(fn.Params, p.base)], slices.Concat(p.fields, fields), true)
		}
	}
}

// resultPaths returns the access paths from the parameters of fn to its results, such as m.items for a getter. A
// recursive call gets none.
func (g *Graph) resultPaths(fn *ssa.Function) []accessPath {
	if paths, isKnown := g.resultPathCache[fn]; isKnown {
		return paths
	}
	g.resultPathCache[fn] = nil

	t := &pathTracer{Graph: g, seen: map[ssa.Value]bool{}}
	for _, instr := range instructions(fn) {
		if exit, ok := instr.(*ssa.Return); ok {
			for _, result := range exit.Results {
				if !IsImmutable(result.Type()) {
					t.visit(result, nil, false)
				}
			}
		}
	}
	g.resultPathCache[fn] = slices.DeleteFunc(t.paths, func(p accessPath) bool {
		return indexOf(fn.Params,
			p.base) < 0
	})
	return g.resultPathCache[fn]
}

// operandsOf returns the arguments of a call, beginning with the receiver if there is one.
func operandsOf(call ssa.CallInstruction) []ssa.Value {
	common := call.Common()
	if common.IsInvoke() {
		return append([]ssa.Value{common.Value}, common.Args...)
	}
	return common.Args
}

// likelyCallees returns the functions that a call is likely to run: those with a body, and those of libraries.
func (g *Graph) likelyCallees(call ssa.CallInstruction) (bodies []*ssa.Function, libraries []*types.Func) {
	callees := g.calleesOf(call)
	if callees == nil && call.Common().IsInvoke() {
		return nil, []*types.Func{call.Common().Method}
	}
	for _, c := range callees {
		if fn := bodylessFunc(c.Function); fn != nil {
			libraries = append(libraries, fn)
		} else if c.certainty >= Likely {
			bodies = append(bodies, c.Function)
		}
	}
	return bodies, libraries
}

// mutatedArg returns the argument whose data a library's function is likely to change, or nil.
func (g *Graph) mutatedArg(fn *types.Func, args []ssa.Value) ssa.Value {
	guess := g.guessWrites(fn, args)
	if guess.effect != Writes || guess.writesTarget < Likely || len(args) == 0 || handleName.MatchString(fn.Name()) {
		return nil
	}
	return args[guess.target]
}

// instancesOf returns the function of a declaration and its generic instances, or none if the analysis has failed. It
// also computes the summaries of these functions and of their callees.
func (g *Graph) instancesOf(decl *ast.FuncDecl) []*ssa.Function {
	var functions []*ssa.Function
	g.guard(func() {
		functions = slices.DeleteFunc(g.functionsIn(decl), func(fn *ssa.Function) bool { return fn.Syntax() != decl })
		g.solve(functions)
	})
	if g.Failure != nil {
		return nil
	}
	return functions
}
