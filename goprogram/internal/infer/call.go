package infer

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// A walk follows calls to the depth maxDepth, and through one recursion, such as that of a batch of commands.
const maxDepth, maxRecursion = 24, 2

func (w *walk) call(e *ast.CallExpr) value {
	switch fun := w.Info.Types[e.Fun]; {
	case fun.IsType():
		return convertedTo(w.eval(e.Args[0]), w.typeOf(e))
	case fun.IsBuiltin():
		return w.builtin(e)
	}

	callee := w.eval(e.Fun)
	count := len(e.Args)
	if count == 1 {
		if results, ok := w.Info.TypeOf(e.Args[0]).(*types.Tuple); ok {
			count = results.Len()
		}
	}
	args := w.evalAll(e.Args, count)

	f, ok := callee.(*function)
	if !ok {
		w.escape(args)
		return nil
	}
	if result, known := w.callLibrary(f, args, e); known {
		return result
	}
	return w.invoke(f, args)
}

func (w *walk) builtin(e *ast.CallExpr) value {
	switch w.CalleeName(e) {
	case "new":
		return &cell{typ: w.typeOf(e.Args[0]), value: w.eval(e.Args[0])}
	case "len":
		if in, ok := w.eval(e.Args[0]).(input); ok {
			w.touch(in.at)
		}
	case "append":
		return w.appended(e)
	default:
		w.read(e.Args...)
	}
	return nil
}

// invoke walks through a call of one of the user's functions, and returns its result.
func (w *walk) invoke(f *function, args tuple) value {
	if f.literal != nil {
		return w.enter(newFrame(f.outer), f.literal.Type, f.literal.Body, args)
	}

	receiver, signature := f.receiver, f.declared.Signature()
	if signature.Recv() != nil && !f.bound && len(args) > 0 {
		receiver, args = args[0], args[1:]
	}
	if gotypes.IsAbstract(f.declared) {
		return w.dispatch(f.declared, receiver, args)
	}

	// A function without an input matters only if it creates the variable that a decoder fills.
	decl := w.FuncDecl(f.declared)
	isRelevant := w.initializing || isKnown(receiver) || slices.ContainsFunc(args, isKnown) || mayCreate(signature)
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

func isKnown(v value) bool {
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
func (w *walk) frameOf(f *function) *frame {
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

// dispatch walks through a call of an interface's method.
func (w *walk) dispatch(abstract *types.Func, receiver value, args tuple) value {
	if result, found := w.callMethod(abstract, receiver, args); found {
		return result
	}

	// A codec in a field of the state, say, is one of the user's types. It may also be a library's.
	w.escape(append(tuple{receiver}, args...))
	var results []tuple
	if at := inputInterface(receiver); at != nil {
		results = w.dispatchToCases(at, abstract, args)
	}
	for _, fn := range w.Implementations(abstract) {
		if len(results) < maxImplementations && slices.ContainsFunc(args, isKnown) {
			results = append(results, asTuple(w.invoke(&function{declared: fn, bound: true}, args)))
		}
	}
	return w.merge(results)
}

// callMethod is dispatch for a receiver whose type is known. It reports whether that type has the method.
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
	return w.invoke(&function{declared: fn, receiver: receiver, bound: true}, args), true
}

// dynamicType returns the type of the value in an interface, or of the one that it points to, or nil.
func dynamicType(v value) types.Type {
	switch v := v.(type) {
	case *cell:
		return v.typ
	case *record:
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

// enter walks through the body of a function.
func (w *walk) enter(frame *frame, signature *ast.FuncType, body *ast.BlockStmt, args tuple) value {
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
	w.frame, w.calls = frame, append(w.calls, body)
	w.block(body.List)
	for _, call := range frame.deferred {
		w.eval(call)
	}
	w.frame, w.calls = caller, w.calls[:len(w.calls)-1]
	return w.merge(frame.returned)
}

// declareAll gives a frame the variables of a list of parameters or results, and returns them.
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

// variadic returns the value of a variadic parameter, given the remaining arguments. One of them may be a whole list.
func (w *walk) variadic(param *ast.Field, args tuple) value {
	t := types.NewSlice(w.Info.TypeOf(param.Type.(*ast.Ellipsis).Elt))
	if len(args) != 1 || !isFollowedList(t) {
		return nil
	}

	_, isList := args[0].(*list)
	if given := dynamicType(args[0]); isList || given != nil && types.Identical(given.Underlying(), t) {
		return args[0]
	}
	return listOf(t, args[0])
}

// merge returns the result of a function, given the operands of its return statements.
func (w *walk) merge(returned []tuple) value {
	var results tuple
	for _, operands := range returned {
		for i, v := range operands {
			if i == len(results) {
				results = append(results, nil)
			}
			results[i] = w.either(results[i], v)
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
