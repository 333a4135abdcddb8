package infer

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// These methods interpret calls for a walk (walk.go). The walk enters the body of a user's function anew at each call,
// with the abstract values of the arguments. Whatever is passed to a function that it does not enter escapes.

const (
	// maxDepth limits the depth of a walk's call stack.
	maxDepth = 24
	// maxRecursion limits how often one function is on that stack. It allows one recursion, as for a batch of commands.
	maxRecursion = 2
)

// call evaluates a call or a conversion.
func (w *walk) call(e *ast.CallExpr) value {
	switch fun := w.Info.Types[e.Fun]; {
	case fun.IsType():
		return convertedTo(w.eval(e.Args[0]), w.typeOf(e))
	case fun.IsBuiltin():
		return w.builtin(e)
	}

	callee := w.eval(e.Fun)

	// In f(g()), one call supplies all arguments.
	count := len(e.Args)
	if count == 1 {
		if results, ok := w.Info.TypeOf(e.Args[0]).(*types.Tuple); ok {
			count = results.Len()
		}
	}
	args := w.evalAll(e.Args, count)

	f, ok := callee.(*funcValue)
	if !ok {
		w.escape(args)
		return nil
	}
	if result, known := w.callLibrary(f, args, e); known {
		return result
	}
	return w.invoke(f, args)
}

// builtin evaluates a call of a builtin function.
func (w *walk) builtin(e *ast.CallExpr) value {
	switch w.CalleeName(e) {
	case "new":
		return &cell{typ: w.typeOf(e.Args[0]), value: w.eval(e.Args[0])}
	case "len": // it reads none of the elements
		if in, ok := w.eval(e.Args[0]).(input); ok {
			w.markAccessed(in.at)
		}
	case "append":
		return w.appended(e)
	default:
		w.evalAndEscape(e.Args...)
	}
	return nil
}

// invoke interprets a call of f, and returns its result. If f has no body, its arguments escape.
func (w *walk) invoke(f *funcValue, args tuple) value {
	if f.literal != nil {
		return w.enter(newFrame(f.outer), f.literal.Type, f.literal.Body, args)
	}

	// A method expression, such as (*T).apply, gets its receiver as the first argument.
	receiver, signature := f.receiver, f.declared.Signature()
	if signature.Recv() != nil && !f.bound && len(args) > 0 {
		receiver, args = args[0], args[1:]
	}
	if gotypes.IsAbstract(f.declared) {
		return w.dispatch(f.declared, receiver, args)
	}

	// A function that gets no tracked value matters only if it creates the variable that a decoder fills.
	decl := w.FuncDecl(f.declared)
	isRelevant := w.initializing || isTracked(receiver) || slices.ContainsFunc(args, isTracked) || mayCreate(signature)
	if decl == nil || !isRelevant {
		w.escape(append(tuple{receiver}, args...))
		return nil
	}

	frame := w.frameOf(f)
	if decl.Recv != nil {
		w.declareAll(frame, decl.Recv, tuple{receiver})
	}
	return w.enter(frame, decl.Type, decl.Body, args)
}

// isTracked reports whether v is worth following: it is neither unknown nor a constant.
func isTracked(v value) bool {
	_, isConstant := v.(constant)
	return v != nil && !isConstant
}

// mayCreate reports whether a function may return a new variable, a handler or a table of handlers. A walk
// enters such a function even if it gets no input. It skips those with parameters, and so may lose a type.
func mayCreate(signature *types.Signature) bool {
	if signature.Results().Len() == 0 || signature.Params().Len() > 0 {
		return false
	}
	t := signature.Results().At(0).Type()
	isInterface := types.IsInterface(t) && t != types.Universe.Lookup("error").Type()
	return gotypes.Is[*types.Signature](t) || gotypes.IsPointer(t) || isTable(t) || isInterface
}

// frameOf returns the frame for a call of a declared function, with its type arguments.
func (w *walk) frameOf(f *funcValue) *frame {
	frame, generic := newFrame(w.globals), f.declared.Origin().Signature()
	bind := func(params *types.TypeParamList, args []types.Type) {
		for i := range min(params.Len(), len(args)) {
			frame.typeArgs[params.At(i)] = args[i]
		}
	}

	// Since Go 1.27, a method may have type parameters of its own and those of its receiver.
	bind(generic.TypeParams(), f.typeArgs)
	if named := gotypes.Receiver(f.declared); named != nil {
		bind(generic.RecvTypeParams(), w.frame.concreteList(named.TypeArgs()))
	}
	return frame
}

// maxImplementations limits the methods that a call through an interface with an unknown value follows.
const maxImplementations = 4

// dispatch interprets a call of an interface's method. If the type of the receiver is unknown, it joins the results of
// the implementations.
func (w *walk) dispatch(abstract *types.Func, receiver value, args tuple) value {
	if result, found := w.callMethod(abstract, receiver, args); found {
		return result
	}

	// The receiver, such as a codec in a field of the state, may have any of the user's types. It may also have a
	// library's type, so the arguments escape.
	w.escape(append(tuple{receiver}, args...))
	var results []tuple
	if at := inputInterface(receiver); at != nil {
		results = w.dispatchToCases(at, abstract, args)
	}
	for _, fn := range w.Implementations(abstract) {
		if len(results) < maxImplementations && slices.ContainsFunc(args, isTracked) {
			results = append(results, asTuple(w.invoke(&funcValue{declared: fn, bound: true}, args)))
		}
	}
	return w.joinResults(results)
}

// callMethod interprets a call of an interface's method on a receiver whose dynamic type is known. found is false if
// that type is unknown, or has no such concrete method.
func (w *walk) callMethod(abstract *types.Func, receiver value, args tuple) (result value, found bool) {
	t := dynamicType(receiver)
	if t == nil {
		return nil, false
	}

	o, path, _ := types.LookupFieldOrMethod(t, true, abstract.Pkg(), abstract.Name())
	fn, ok := o.(*types.Func)
	if !ok || gotypes.IsAbstract(fn) {
		return nil, false
	}
	receiver = w.fieldAt(receiver, t, path[:len(path)-1])
	return w.invoke(&funcValue{declared: fn, receiver: receiver, bound: true}, args), true
}

// dynamicType returns the type of the value in an interface, or of the one that it points to, or nil.
func dynamicType(v value) types.Type {
	switch v := v.(type) {
	case *cell:
		return v.typ
	case *structValue:
		return v.typ
	case input:
		return v.at.typ
	}
	return nil
}

func asTuple(v value) tuple {
	if several, ok := v.(tuple); ok {
		return several
	}
	return tuple{v}
}

// enter interprets the body of a function in a new frame, and returns its result.
func (w *walk) enter(frame *frame, signature *ast.FuncType, body *ast.BlockStmt, args tuple) value {
	// At a limit the call is skipped, and its receiver and arguments escape. Cutting off a recursion leaves the walk
	// complete, since the body has been visited.
	recursions := len(slices.DeleteFunc(slices.Clone(w.calls), func(b *ast.BlockStmt) bool { return b != body }))
	if recursions >= maxRecursion || len(w.calls) >= maxDepth || w.steps > maxSteps {
		w.incomplete = w.incomplete || recursions < maxRecursion
		w.escape(args)
		for _, receiver := range frame.variables {
			w.escape(receiver.value)
		}
		return nil
	}

	w.declareAll(frame, signature.Params, args)
	frame.results = w.declareAll(frame, signature.Results, nil)

	caller := w.frame
	w.frame = frame
	w.calls = append(w.calls, body)
	w.block(body.List)
	for _, call := range frame.deferred {
		w.eval(call)
	}
	w.frame = caller
	w.calls = w.calls[:len(w.calls)-1]
	return w.joinResults(frame.returned)
}

// declareAll declares a list of parameters or results in a frame, with the given values. It returns the cells of the
// named ones.
func (w *walk) declareAll(frame *frame, list *ast.FieldList, values tuple) (cells []*cell) {
	if list == nil {
		return nil
	}

	for _, field := range list.List {
		if _, isVariadic := field.Type.(*ast.Ellipsis); isVariadic {
			w.escape(values)
			values = tuple{w.variadic(field, values)}
		}
		for i := range max(len(field.Names), 1) {
			var v value
			if len(values) > 0 {
				v, values = values[0], values[1:]
			}
			if i < len(field.Names) && w.Info.Defs[field.Names[i]] != nil {
				o := w.Info.Defs[field.Names[i]]
				frame.variables[o] = &cell{typ: frame.concrete(o.Type()), value: v}
				cells = append(cells, frame.variables[o])
			}
		}
	}
	return cells
}

// variadic returns the value of a variadic parameter, given the remaining arguments. It follows only a single argument,
// which is one element or, as in f(list...), the whole list.
func (w *walk) variadic(param *ast.Field, args tuple) value {
	t := types.NewSlice(w.Info.TypeOf(param.Type.(*ast.Ellipsis).Elt))
	if len(args) != 1 || !isFollowedList(t) {
		return nil
	}

	_, isList := args[0].(*listValue)
	if given := dynamicType(args[0]); isList || given != nil && types.Identical(given.Underlying(), t) {
		return args[0]
	}
	return listOf(t, args[0])
}

// joinResults returns the result of a function, as the join of the operands of its return statements.
func (w *walk) joinResults(returned []tuple) value {
	var results tuple
	for _, operands := range returned {
		for i, v := range operands {
			if i == len(results) {
				results = append(results, nil)
			}
			results[i] = w.join(results[i], v)
		}
	}

	switch len(results) {
	case 0:
		return nil
	case 1:
		return results[0]
	}
	return results
}
