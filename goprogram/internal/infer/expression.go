package infer

import (
	"go/ast"
	goconstant "go/constant"
	"go/token"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// These methods evaluate expressions for a walk (walk.go). Each returns an abstract value (value.go), and records in
// the walk's facts which parts of the input the expression reads.

// eval returns the abstract value of e, which may be nil. The caller must follow the result, or let it escape.
func (w *walk) eval(e ast.Expr) value {
	if e == nil {
		return nil
	}
	w.steps++
	if c, ok := w.constantOf(e); ok {
		return c
	}
	if w.Info.Types[e].IsType() {
		return nil
	}

	switch e := e.(type) {
	case *ast.ParenExpr:
		return w.eval(e.X)
	case *ast.Ident:
		return w.identifier(e)
	case *ast.SelectorExpr:
		return w.selector(e)
	case *ast.StarExpr:
		return contents(w.eval(e.X))
	case *ast.TypeAssertExpr:
		return w.assertion(e)
	case *ast.IndexExpr:
		return w.index(e)
	case *ast.IndexListExpr:
		return w.eval(e.X)
	case *ast.SliceExpr:
		return w.slice(e)
	case *ast.CallExpr:
		return w.call(e)
	case *ast.FuncLit:
		return &funcValue{literal: e, outer: w.frame}
	case *ast.CompositeLit:
		return w.literal(e)
	case *ast.BinaryExpr:
		return w.binary(e)
	case *ast.UnaryExpr:
		if e.Op == token.AND {
			return w.address(e.X)
		}
	}
	w.visitParts(e)
	return nil
}

// contents returns the value that a pointer points to. Any value but a cell is returned as it is: a pointer in the
// input has the path of its target.
func contents(pointer value) value {
	if c, ok := pointer.(*cell); ok {
		return c.value
	}
	return pointer
}

func (w *walk) identifier(name *ast.Ident) value {
	switch o := w.Info.Uses[name].(type) {
	case *types.Func:
		return &funcValue{declared: o, typeArgs: w.frame.concreteList(w.Info.Instances[name].TypeArgs)}
	case *types.Var:
		if c := w.frame.lookup(o); c != nil {
			return c.value
		}
	}
	return nil
}

// address returns a pointer to e.
func (w *walk) address(e ast.Expr) value {
	e = ast.Unparen(e)
	if name, ok := e.(*ast.Ident); ok {
		if c := w.frame.lookup(w.Info.Uses[name]); c != nil {
			return c
		}
	}

	if part := w.untrackedCell(e); part != nil {
		return part
	}

	v := w.eval(e)
	if in, ok := v.(input); ok {
		return in
	}

	// Unless e is a new literal, it is memory such as a field of the state, and a value stored there can be read
	// anywhere.
	_, isLiteral := e.(*ast.CompositeLit)
	return &cell{typ: w.typeOf(e), value: v, escaped: !isLiteral}
}

func (w *walk) typeOf(e ast.Expr) types.Type { return w.frame.concrete(w.Info.TypeOf(e)) }

// selector evaluates a field, a method value, a method expression or a qualified name.
func (w *walk) selector(e *ast.SelectorExpr) value {
	selection := w.Info.Selections[e]
	if selection == nil { // a name in another package
		return w.identifier(e.Sel)
	}

	path := selection.Index()
	typeArgs := w.frame.concreteList(w.Info.Instances[e.Sel].TypeArgs)
	switch selection.Kind() {
	case types.FieldVal:
		return w.fieldAt(w.eval(e.X), selection.Recv(), path)
	case types.MethodExpr:
		return &funcValue{declared: selection.Obj().(*types.Func), typeArgs: typeArgs}
	}

	// A method with a pointer receiver takes the address of a variable.
	fn := selection.Obj().(*types.Func)
	var receiver value
	if len(path) == 1 && !gotypes.IsPointer(w.Info.TypeOf(e.X)) && gotypes.IsPointer(fn.Signature().Recv().Type()) {
		receiver = w.address(e.X)
	} else {
		receiver = w.fieldAt(w.eval(e.X), selection.Recv(), path[:len(path)-1])
	}
	return &funcValue{declared: fn, typeArgs: typeArgs, receiver: receiver, bound: true}
}

// fieldAt returns the field of v, a struct of type t, that a path of indices leads to.
func (w *walk) fieldAt(v value, t types.Type, path []int) value {
	for _, i := range path {
		s, ok := pointee(t).Underlying().(*types.Struct)
		if !ok {
			w.escape(v)
			return nil
		}
		t = s.Field(i).Type()
		v = w.field(v, s.Field(i))
	}
	return v
}

// field returns the field f of the struct that v is or points to.
func (w *walk) field(v value, f *types.Var) value {
	switch s := contents(contents(v)).(type) {
	case *structValue:
		return s.get(f)
	case input:
		// The field of a generic struct has its concrete type only in the input's own struct.
		if own := fieldNamed(s.at.typ, f.Name()); own != nil {
			return input{at: s.at.field(own)}
		}
		w.escape(s)
	}
	return nil
}

// fieldNamed returns a direct field of the struct that t is or points to, or nil.
func fieldNamed(t types.Type, name string) *types.Var {
	return ordered.Find(gotypes.Fields(pointee(t)), func(f *types.Var) bool { return f.Name() == name })
}

// element returns the value that stands for every element of a list, or for every member of an untyped JSON object. Any
// other collection escapes.
func (w *walk) element(v value) value {
	if l, ok := contents(v).(*listValue); ok {
		return l.item.value
	}

	in, ok := contents(v).(input)
	if ok && in.at.isJSONObject() && isAny(mapElem(in.at.typ)) {
		w.markEscaped(in.at)
		return input{at: in.at.anyMember()}
	}
	if !ok || elemOf(pointee(in.at.typ)) == nil || isByte(elemOf(pointee(in.at.typ))) {
		w.escape(v)
		return nil
	}
	w.markAccessed(in.at)
	return input{at: in.at.elem(elemOf(pointee(in.at.typ)))}
}

// index evaluates x[key]: a generic function's instance, a lookup in a table of handlers, a member of a JSON object, a
// byte of a header, or an element.
func (w *walk) index(e *ast.IndexExpr) value {
	v := w.eval(e.X)
	if _, isInstance := v.(*funcValue); isInstance {
		return v
	}

	key := w.eval(e.Index)
	in, isInput := v.(input)
	if !isInput && isTable(w.Info.TypeOf(e.X)) {
		return w.lookUp(w.Info.TypeOf(e.X), key)
	}

	w.escape(key)
	if c, ok := key.(constant); ok && c.isString() && isInput {
		if in.at.isJSONObject() {
			return w.member(in.at, c.text(), e)
		}
		w.readsMapByKey = w.readsMapByKey || in.at.decoding != nil
	}
	if at, ok := offsetOf(key); ok && isInput && isBytes(in.at.typ) {
		return w.readHeader(in, header{offset: at, width: 1})
	}
	return w.element(v)
}

// readHeader returns the number that h describes, counted from the offset of in.
func (w *walk) readHeader(in input, h header) value {
	w.parsesBytes = w.parsesBytes || isByteSlice(in.at.typ)
	w.markAccessed(in.at)
	h.offset += in.offset
	return input{at: in.at.headerField(h)}
}

// maxOffset limits the length of the header before an encoding.
const maxOffset = 64

// offsetOf returns v as an offset, and reports whether it is a constant from 0 to maxOffset.
func offsetOf(v value) (int, bool) {
	c, ok := v.(constant)
	if !ok || c.isString() {
		return 0, false
	}
	n, exact := goconstant.Int64Val(c.value)
	return int(n), exact && n >= 0 && n <= maxOffset
}

// slice evaluates a slice expression. For bytes of the input, a constant lower bound skips a header, as in data[1:].
// With any other lower bound, the bytes escape.
func (w *walk) slice(e *ast.SliceExpr) value {
	v, low := w.eval(e.X), w.eval(e.Low)
	w.escape(low)
	w.evalAndEscape(e.High, e.Max)

	in, ok := v.(input)
	if !ok || e.Low == nil || !isBytes(in.at.typ) {
		return v
	}
	if cut, ok := offsetOf(low); ok {
		return input{at: in.at, offset: in.offset + cut}
	}
	w.parsesBytes = w.parsesBytes || isByteSlice(in.at.typ)
	w.escape(v)
	return nil
}

// binary evaluates a binary operation.
func (w *walk) binary(e *ast.BinaryExpr) value {
	switch e.Op {
	case token.EQL, token.NEQ, token.LAND, token.LOR:
		w.condition(e)
		return nil
	}

	// A header whose flags are masked out, as in b&^flag, still selects the kind of command. A test of one bit does
	// not.
	x, y := w.eval(e.X), w.eval(e.Y)
	in, isInput := x.(input)
	_, isMask := y.(constant)
	isBit := isMask && e.Op == token.AND && isSingleBit(y.(constant))
	if isInput && in.at.header != nil && isMask && !isBit && (e.Op == token.AND || e.Op == token.AND_NOT) {
		noteFlags(x, y.(constant), e.Op == token.AND)
		return x
	}

	w.escape(x)
	w.escape(y)
	return nil
}

// noteFlags records the bits that a mask clears in v, if that is a byte of a header. keeps is set for &, and not for
// &^.
func noteFlags(v value, mask constant, keeps bool) {
	in, ok := v.(input)
	if !ok || in.at.header == nil || in.at.header.width != 1 {
		return
	}

	bits, _ := goconstant.Int64Val(mask.value)
	if keeps {
		bits = ^bits
	}
	in.at.flags |= byte(bits)
}

func isSingleBit(c constant) bool {
	n, _ := goconstant.Uint64Val(c.value)
	return n&(n-1) == 0
}
