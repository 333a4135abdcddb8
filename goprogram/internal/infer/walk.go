package infer

import (
	"go/ast"
	"go/token"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// maxSteps limits the expressions that one walk visits. After that it follows no more calls.
const maxSteps = 50_000

// walk is one abstract interpretation of a method. It follows the method's arguments through the code, and records in
// facts how they are decoded, compared and read. It visits each statement of a call once, and both branches of a
// condition that its bindings do not decide.
type walk struct {
	*Program
	*facts
	// bindings are the assumptions about the input, such as that the field Op is "put".
	bindings bindings

	// frame has the variables of the current call.
	frame *frame
	// calls is the call stack, as the bodies of the functions.
	calls []*ast.BlockStmt
	// steps counts the work so far, for maxSteps.
	steps int
	// visiting has the closures that are escaping and the structs that are being joined. Both may refer to themselves.
	visiting map[value]bool

	// initializing is set during the walk of the program's initialization, which has no input.
	initializing bool
	// speculative is set within handlers that may never be called. Their decoders do not count.
	speculative bool
}

func (p *Program) newWalk(b bindings) *walk {
	return &walk{Program: p, facts: newFacts(), bindings: b, frame: newFrame(p.globals), visiting: map[value]bool{}}
}

// escape records that v reaches code that the walk does not follow, which may read all of it, or call it.
func (w *walk) escape(v value) { w.escapeUnseen(v, map[value]bool{}) }

// escapeUnseen lets v and the values within it escape. It visits each once, since there are too many paths through
// structs that refer to each other.
func (w *walk) escapeUnseen(v value, seen map[value]bool) {
	switch v := v.(type) {
	case input:
		w.markEscaped(v.at)
		return
	case *stream:
		w.markEscaped(v.at)
		return
	case tuple:
		for _, item := range v {
			w.escapeUnseen(item, seen)
		}
		return
	case nil, constant, convertedBytes:
		return
	}

	if seen[v] {
		return
	}
	seen[v] = true

	switch v := v.(type) {
	case *cell:
		v.escaped = true
		w.escapeUnseen(v.value, seen)
	case *structValue:
		for field := range v.typ.Underlying().(*types.Struct).Fields() {
			w.escapeUnseen(v.get(field), seen)
		}
	case *listValue:
		w.escapeUnseen(v.item.value, seen)
	case *funcValue:
		w.escapeUnseen(v.receiver, seen)
		// The unseen code may call a closure, which then reads what it has captured.
		if v.literal != nil && !w.visiting[v] {
			w.visiting[v] = true
			w.escape(w.invoke(v, nil))
			delete(w.visiting, v)
		}
	}
}

// evalAndEscape evaluates expressions whose values the walk does not follow any further.
func (w *walk) evalAndEscape(list ...ast.Expr) {
	for _, e := range list {
		w.escape(w.eval(e))
	}
}

// outcome is the result of a condition, in three-valued logic.
type outcome uint8

const (
	undecided outcome = iota
	isTrue
	isFalse
)

func outcomeOf(b bool) outcome {
	if b {
		return isTrue
	}
	return isFalse
}

func (o outcome) not() outcome {
	if o == undecided {
		return o
	}
	return outcomeOf(o == isFalse)
}

func (o outcome) or(other outcome) outcome {
	switch {
	case o == isTrue || other == isTrue:
		return isTrue
	case o == isFalse && other == isFalse:
		return isFalse
	}
	return undecided
}

// condition evaluates a boolean expression. Only bindings can decide it: a variable that holds a constant may be
// assigned another value later.
func (w *walk) condition(e ast.Expr) outcome {
	switch e := ast.Unparen(e).(type) {
	case *ast.UnaryExpr:
		if e.Op == token.NOT {
			return w.condition(e.X).not()
		}
	case *ast.BinaryExpr:
		switch e.Op {
		case token.LOR:
			return w.condition(e.X).or(w.condition(e.Y))
		case token.LAND:
			return w.condition(e.X).not().or(w.condition(e.Y).not()).not()
		case token.EQL:
			return w.equality(e.X, e.Y)
		case token.NEQ:
			return w.equality(e.X, e.Y).not()
		}
	}
	w.evalAndEscape(e)
	return undecided
}

func (w *walk) equality(x, y ast.Expr) outcome {
	if w.Info.Types[x].IsNil() {
		x, y = y, x
	}
	if w.Info.Types[y].IsNil() {
		return w.isNil(w.eval(x))
	}
	return w.compare(w.eval(x), w.eval(y), false)
}

// isNil evaluates v == nil. For a part of the input without a binding, it records the test.
func (w *walk) isNil(v value) outcome {
	in, ok := v.(input)
	if !ok {
		return undecided
	}

	b := w.bindings[in.at]
	if b.absent {
		return isTrue
	}
	w.markAccessed(in.at)
	if b.present {
		return isFalse
	}
	w.nilTested = ordered.Add(w.nilTested, in.at)
	return undecided
}

// compare evaluates x == y. For a constant and a part of the input without a binding, it records the comparison, by
// which the case may be split later. dispatches is set for a switch or a table.
func (w *walk) compare(x, y value, dispatches bool) outcome {
	if _, ok := x.(constant); ok {
		x, y = y, x
	}
	w.escape(x)
	w.escape(y)

	in, isInput := x.(input)
	c, isConstant := y.(constant)

	// Comparing an untyped JSON value with a string shows its type, as an assertion does.
	if isInput && isConstant && c.isString() && in.at.isJSONAny() {
		in.at = w.view(in.at, types.Typ[types.String])
	}
	if !isInput || !isConstant || in.offset > 0 || !fits(c, in.at.typ) {
		return undecided
	}

	switch b, isBound := w.bindings[in.at]; {
	case b.other:
		return isFalse
	case isBound && b.constant.value != nil:
		return outcomeOf(b.constant.equals(c))
	}
	w.addComparison(in.at, c, dispatches)
	return undecided
}

// fits reports whether c can be a value of t, or of the type that t points to.
func fits(c constant, t types.Type) bool {
	if c.isString() {
		return gotypes.IsBasicWith(pointee(t), types.IsString)
	}
	return gotypes.IsBasicWith(pointee(t), types.IsInteger)
}
