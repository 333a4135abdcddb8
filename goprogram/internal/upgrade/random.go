package upgrade

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// If a value cannot be saved, an upgrade takes it from the new version's New. That value may have other data than the
// old one for two reasons: an edit, such as another log level, which is harmless, or a new key from a random source,
// which is a loss. Memory does not tell the two apart, so this file finds the values that depend on the clock or on
// randomness in the source.

var (
	// keyGenerator matches the usual names of functions that generate a key.
	keyGenerator = regexp.MustCompile(`^Generate\w*Key`)
	// runsCallback matches the names of functions that call their argument at once, as sync.Once.Do and buntdb's Update
	// do. Any other function is assumed to call it later, which errs towards a value that is not random.
	runsCallback = regexp.MustCompile(`^(Do|Go|Once\w+|Update|Batch|Range|Each|ForEach)$`)
)

// randomFlow is a taint analysis. It follows values from the clock and from random sources, both called random here,
// through the code that initialization runs. It ignores the order of statements, and does not distinguish the instances
// of a struct. A value that it wrongly marks is refused only if it cannot be saved, and differs between two versions.
type randomFlow struct {
	*digester
	// state is the type that New returns.
	state types.Type
	// code has the declarations and function literals that initialization runs. It grows as calls are followed.
	code []ast.Node
	// funcValues has the function literals and names of functions that initialization may call through a variable.
	funcValues []ast.Expr
	// random has the variables and fields that may hold a random value.
	random map[types.Object]bool
	// returnsRandom has the functions in code that may return a random value.
	returnsRandom map[ast.Node]bool
	// changed is set if the current pass has added to random or returnsRandom.
	changed bool
}

// findRandom returns state.Config.Random: the package variables and fields to which initialization may give a random
// value. A name maps to true if its type can hold a closure, which may have captured that value.
func (d *digester) findRandom(p Program) map[string]bool {
	f := &randomFlow{digester: d, state: p.State, code: d.initializers(p.New), random: map[types.Object]bool{},
		returnsRandom: map[ast.Node]bool{}}
	for e := range gosource.Nodes[ast.Expr](d.initialization(p.New)...) {
		if d.isFunctionValue(e) {
			f.funcValues = append(f.funcValues, e)
		}
	}

	// Repeat until a pass marks nothing new.
	for f.changed = true; f.changed; {
		f.changed = false
		for i := 0; i < len(f.code); i++ {
			f.follow(f.code[i])
		}
	}

	names := map[string]bool{}
	for _, o := range d.Declared() {
		switch o := o.(type) {
		case *types.Var:
			if f.random[o] {
				names[d.variableName(o)] = holdsCode(o.Type())
			}
		case *types.TypeName:
			f.addFields(names, o.Name(), o.Type().Underlying())
		}
	}
	return names
}

// addFields adds the random fields of t to names, as TYPE.FIELD, if t is a struct. label is the name of t.
func (f *randomFlow) addFields(names map[string]bool, label string, t types.Type) {
	s, isStruct := t.(*types.Struct)
	for i := 0; isStruct && i < s.NumFields(); i++ {
		field := s.Field(i)
		if f.random[field] {
			names[label+"."+field.Name()] = names[label+"."+field.Name()] || holdsCode(field.Type())
		}
		f.addFields(names, label+"."+field.Name(), gotypes.WithoutPointer(field.Type())) // only an unnamed struct
	}
}

// holdsCode reports whether t is a function or an interface, or a slice or map of those.
func holdsCode(t types.Type) bool {
	switch withoutContainers(t).Underlying().(type) {
	case *types.Signature, *types.Interface:
		return true
	}
	return false
}

// mark notes that a variable or field may hold a random value.
func (f *randomFlow) mark(v *types.Var) {
	// A variable that holds the state is never marked: the state is saved, and its fields are followed one by one.
	isState := types.Identical(gotypes.WithoutPointer(v.Type()), gotypes.WithoutPointer(f.state))
	if !isState && !f.random[v.Origin()] {
		f.random[v.Origin()] = true
		f.changed = true
	}
}

func (f *randomFlow) markResults(function ast.Node) {
	if !f.returnsRandom[function] {
		f.returnsRandom[function] = true
		f.changed = true
	}
}

// signatureOf returns the type of a function's declaration or literal, and nil for another node.
func (f *randomFlow) signatureOf(n ast.Node) *types.Signature {
	switch n := n.(type) {
	case *ast.FuncDecl:
		return f.Info.Defs[n.Name].(*types.Func).Signature()
	case *ast.FuncLit:
		return f.Info.TypeOf(n).(*types.Signature)
	}
	return nil
}

// markTarget marks the variable and the fields on the way to the target e, such as a and b in a.b[i].
func (f *randomFlow) markTarget(e ast.Expr) {
	switch e := gosource.Container(e).(type) {
	case *ast.Ident:
		if v, ok := f.Info.ObjectOf(e).(*types.Var); ok {
			f.mark(v)
		}
	case *ast.SelectorExpr:
		f.markTarget(e.Sel)
		f.markTarget(e.X)
	case *ast.UnaryExpr:
		f.markTarget(e.X)
	}
}

// follow marks the variables, fields and results to which the statements of a declaration give a random value.
func (f *randomFlow) follow(decl ast.Node) {
	if signature := f.signatureOf(decl); signature != nil {
		for result := range signature.Results().Variables() {
			if f.random[result] {
				f.markResults(decl)
			}
		}
	}

	ast.Inspect(decl, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return n == decl // a nested literal is followed only if it is called
		case *ast.AssignStmt, *ast.ValueSpec:
			f.assign(gosource.Sides(n))
		case *ast.RangeStmt:
			f.assign([]ast.Expr{n.Key, n.Value}, []ast.Expr{n.X})
		case *ast.ReturnStmt:
			if slices.ContainsFunc(n.Results, f.isRandom) {
				f.markResults(decl)
			}
		case *ast.CompositeLit:
			for field, value := range f.FieldValues(n) {
				if f.isRandom(value) {
					f.mark(field)
				}
			}
		case *ast.CallExpr:
			f.followCall(n)
		}
		return true
	})
}

// assign marks each target that gets a random value, or that is indexed by a random key.
func (f *randomFlow) assign(targets, values []ast.Expr) {
	for i := 0; i < len(targets) && len(values) > 0; i++ {
		index, isEntry := targets[i].(*ast.IndexExpr)
		if f.isRandom(values[min(i, len(values)-1)]) || isEntry && f.isRandom(index.Index) {
			f.markTarget(targets[i])
		}
	}
}

// followCall adds a call's callees to f.code, and passes the marks between its arguments and their parameters.
func (f *randomFlow) followCall(call *ast.CallExpr) {
	callees, _ := f.calleesOf(call)
	f.code = ordered.Add(f.code, slices.Concat(callees, f.callbacksOf(call))...)

	// A random argument marks its parameter. A random parameter marks a buffer that the callee may have filled.
	for _, callee := range callees {
		params := f.signatureOf(callee).Params()
		for i := 0; i < len(call.Args) && params.Len() > 0; i++ {
			param := params.At(min(i, params.Len()-1))
			if f.isRandom(call.Args[i]) {
				f.mark(param)
			} else if f.random[param] && f.isBuffer(call.Args[i]) {
				f.markTarget(call.Args[i])
			}
		}
	}
	if len(callees) > 0 || !f.isRandom(call) {
		return
	}

	// A library may store the random value in a buffer, or in its receiver, unless that is a logger.
	for _, arg := range call.Args {
		if f.isBuffer(arg) {
			f.markTarget(arg)
		}
	}
	if selector, ok := ast.Unparen(call.Fun).(*ast.SelectorExpr); ok && f.Info.Selections[selector] != nil {
		if pkg := f.Info.Selections[selector].Obj().Pkg(); pkg != nil && !library.Of(pkg.Path()).Is(library.Logger) {
			f.markTarget(selector.X)
		}
	}
}

// isBuffer reports whether a callee may write through an argument: it is a slice of bytes, or takes an address.
func (f *randomFlow) isBuffer(arg ast.Expr) bool {
	if unary, ok := ast.Unparen(arg).(*ast.UnaryExpr); ok {
		return unary.Op == token.AND
	}
	t := f.Info.TypeOf(arg)
	return t != nil && gotypes.IsByteSlice(t)
}

// calleesOf returns the user's functions that a call may run, and whether it may run a random source.
func (f *randomFlow) calleesOf(call *ast.CallExpr) (callees []ast.Node, isSource bool) {
	fun := ast.Unparen(call.Fun)
	_, isLiteral := fun.(*ast.FuncLit)
	candidates := []ast.Expr{fun}

	// A call through a variable may run any function value of its type.
	if tv := f.Info.Types[fun]; f.FuncOf(fun) == nil && !isLiteral && tv.IsValue() {
		candidates = slices.DeleteFunc(slices.Clone(f.funcValues), func(value ast.Expr) bool {
			return !types.Identical(f.Info.TypeOf(value), tv.Type.Underlying())
		})
	}

	for _, candidate := range candidates {
		callees = append(callees, f.functionsOf(candidate)...)
		fn := f.FuncOf(candidate)
		isSource = isSource || fn != nil && !f.Owns(fn.Pkg()) && f.isSource(fn)
	}
	return callees, isSource
}

// isSource reports whether the result of a library's function depends on the clock or on randomness. If that is
// unknown, only the name of a key generator counts: otherwise, a harmless edit of New could be refused.
func (f *randomFlow) isSource(fn *types.Func) bool {
	random := f.Effects.OfLibrary(effects.Randomness, fn)
	return max(random, f.Effects.OfLibrary(effects.Clock, fn)) >= effects.Likely ||
		random == effects.Unknown && keyGenerator.MatchString(fn.Name())
}

// functionsOf returns the user's functions that a function literal or a name stands for.
func (d *digester) functionsOf(e ast.Expr) []ast.Node {
	if literal, ok := ast.Unparen(e).(*ast.FuncLit); ok {
		return []ast.Node{literal}
	}
	if fn := d.FuncOf(e); fn != nil {
		return d.declarationsOf(fn)
	}
	return nil
}

// callbacksOf returns the user's functions that a call passes to a library that runs them at once.
func (f *randomFlow) callbacksOf(call *ast.CallExpr) (callbacks []ast.Node) {
	if fn := f.Callee(call); fn != nil && runsCallback.MatchString(fn.Name()) {
		for _, arg := range call.Args {
			callbacks = append(callbacks, f.functionsOf(arg)...)
		}
	}
	return callbacks
}

// isRandom reports whether the value of e may hold something random.
func (f *randomFlow) isRandom(e ast.Expr) (random bool) {
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			v, isVariable := f.Info.Uses[n].(*types.Var)
			random = random || isVariable && (f.random[v.Origin()] || v.Pkg().Path() == "crypto/rand")
		case *ast.KeyValueExpr:
			// A field's name as a key does not read the field.
			key, _ := n.Key.(*ast.Ident)
			if v, ok := f.Info.Uses[key].(*types.Var); ok && v.IsField() {
				random = random || f.isRandom(n.Value)
				return false
			}
		case *ast.SelectorExpr:
			// The user's fields are tracked one by one, so the rest of their struct does not matter.
			if v, ok := f.Info.Uses[n.Sel].(*types.Var); ok && v.IsField() && f.Owns(v.Pkg()) {
				random = random || f.random[v.Origin()]
				return false
			}
		case *ast.FuncLit:
			random = random || f.capturesRandom(n)
			return false
		case *ast.CallExpr:
			// For a declared function of the user's, only its results count. Any other call is also random if an
			// operand is.
			callees, isSource := f.calleesOf(n)
			returnsRandom := func(callee ast.Node) bool { return f.returnsRandom[callee] }
			random = random || isSource || slices.ContainsFunc(slices.Concat(callees, f.callbacksOf(n)), returnsRandom)
			return (len(callees) == 0 || f.Callee(n) == nil) && !random
		}
		return !random
	})
	return random
}

// capturesRandom reports whether a function literal uses a random local variable of the code around it.
func (f *randomFlow) capturesRandom(literal *ast.FuncLit) bool {
	for _, o := range f.Uses(literal) {
		if v, ok := o.(*types.Var); ok && f.random[v] && isLocal(v) {
			return true
		}
	}
	return false
}

// isLocal reports whether v is a variable, parameter, receiver or result of a function.
func isLocal(v *types.Var) bool { return !v.IsField() && v.Kind() != types.PackageVar }
