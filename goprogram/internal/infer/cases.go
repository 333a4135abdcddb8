package infer

import (
	"go/ast"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// A decoded command may contain an interface: a protobuf oneof, or an interface in gob. Its cases are the concrete
// types that it may hold. A form has all fields of each case, whether or not the program reads them. A walk still
// follows the cases through assertions and method calls, since they may hold further encodings.
//
// To split is to walk the method once for each constant that selects a kind of command, such as Op == "put" (split.go).
// A value escapes if code that the walk does not follow may read all of it. markEscaped records that for one path of
// the input. escape does so for every input within any value, such as a struct that the program has built.

// caseOf returns the path of the value of the type t in the interface at p. Like the element of a list, that value is
// split into kinds of command on its own. So it becomes the kindScope of the paths below it: a constant there selects a
// kind of this value, and not of the whole command.
func (p *inputPath) caseOf(t types.Type) *inputPath {
	t = pointee(t)
	c := p.child("("+t.String()+")", t)
	c.kindScope = c
	return c
}

// inputInterface returns the path of v, or nil unless v is an interface in the input.
func inputInterface(v value) *inputPath {
	if in, ok := contents(v).(input); ok && types.IsInterface(in.at.typ) {
		return in.at
	}
	return nil
}

// hasCases reports whether a form has the cases of the interface at p. It has none for a parameter of the method, or
// in a format that does not name them.
func (p *inputPath) hasCases() bool {
	root := p.decodedRoot()
	return root != nil && (root.decoding.format == command.Gob || root.decoding.format == command.Protobuf)
}

// isNested reports whether the interface at p is within a case of the same interface.
func (p *inputPath) isNested() bool {
	for above := p.parent; above != nil; above = above.parent {
		if types.Identical(above.typ, p.typ) {
			return true
		}
	}
	return false
}

// assertion evaluates a type assertion. For untyped JSON it records whether the assertion may panic.
func (w *walk) assertion(e *ast.TypeAssertExpr) value {
	v := w.eval(e.X)
	if at := inputInterface(v); at != nil && at.isJSONAny() && isJSONType(w.typeOf(e.Type)) {
		w.mayPanic[at] = w.mayPanic[at] || !w.hasOK(e)
		w.followedAssertions[e] = true
	}
	return w.asserted(v, w.typeOf(e.Type))
}

// asserted returns the result of an assertion that v has the type t. That is a view for untyped JSON, and a case for an
// interface with cases.
func (w *walk) asserted(v value, t types.Type) value {
	at := inputInterface(v)
	switch {
	case at == nil, at.isJSONAny() && isAny(t):
		return v
	case at.isJSONAny() && isJSONType(t):
		return input{at: w.view(at, t)}
	}

	// Any other assertion counts as reading the whole interface. The walk follows the value only if it has cases.
	w.markEscaped(at)
	switch {
	case !at.hasCases():
		return nil
	case types.IsInterface(t):
		return v
	}
	return input{at: at.caseOf(t)}
}

// typeSwitch interprets a type switch.
func (w *walk) typeSwitch(s *ast.TypeSwitchStmt) {
	w.statement(s.Init)
	var guard ast.Expr
	switch assign := s.Assign.(type) {
	case *ast.AssignStmt:
		guard = assign.Rhs[0]
	case *ast.ExprStmt:
		guard = assign.X
	}

	// The walk visits all clauses, and follows the value only into those that may have its type.
	v := w.eval(ast.Unparen(guard).(*ast.TypeAssertExpr).X)
	w.escape(v)
	for _, clause := range s.Body.List {
		if at := inputInterface(v); at != nil && at.isJSONAny() {
			for _, listed := range clause.(*ast.CaseClause).List {
				w.asserted(v, w.typeOf(listed))
			}
		}
		if o := w.Info.Implicits[clause]; o != nil {
			variable := &cell{typ: w.frame.concrete(o.Type())}
			if mayHaveType(v, variable.typ) {
				variable.value = w.asserted(v, variable.typ)
			}
			w.frame.variables[o] = variable
		}
		w.visitParts(clause)
	}
}

// mayHaveType reports whether the dynamic type of v is known, and may match t.
func mayHaveType(v value, t types.Type) bool {
	own := dynamicType(v)
	return own != nil && (types.IsInterface(own) || types.IsInterface(t) || types.Identical(pointee(own), pointee(t)))
}

// dispatchToCases interprets a method for each type that is registered with gob, and that the interface at p may hold.
func (w *walk) dispatchToCases(p *inputPath, abstract *types.Func, args tuple) (results []tuple) {
	// Nested cases are not entered: the paths through a tree of expressions, say, would take all the steps of the walk.
	if !p.hasCases() || p.isNested() {
		return nil
	}

	for _, r := range w.registered {
		if types.Implements(r.typ, p.typ.Underlying().(*types.Interface)) {
			if result, found := w.callMethod(abstract, input{at: p.caseOf(r.typ)}, args); found {
				results = append(results, asTuple(result))
			}
		}
	}
	return results
}

// oneofField returns the result of a generated getter such as GetPut, where name is Put and belongs to a case of a
// oneof. t is the type of message. The result is nil if no case has a field with that name.
func (w *walk) oneofField(message value, t types.Type, name string) value {
	hasField := func(wrapper *types.Named) bool { return fieldNamed(wrapper, name) != nil }
	for _, f := range gotypes.Fields(pointee(t)) {
		if !isOneof(f.Type()) {
			continue
		}
		if wrapper := ordered.Find(w.OneofCases(f.Type()), hasField); wrapper != nil {
			return w.field(w.asserted(w.field(message, f), wrapper), fieldNamed(wrapper, name))
		}
	}
	return nil
}

// caseShape is like elementShape, for the case of an interface at p. Only a case with further encodings is split into
// kinds of command.
func (b shapeBuilder) caseShape(p *inputPath, shape func(shapeBuilder, *inputPath) *command.Shape) *command.Shape {
	if !p.needsShape {
		return shape(b, p)
	}
	return b.elementShape(p, shape)
}
