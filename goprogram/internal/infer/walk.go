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

// walk is one pass through a method. It visits each statement of a call once, and both branches of a condition that
// its bindings do not decide.
type walk struct {
	*Program
	*facts
	bindings bindings

	frame *frame
	// calls has the bodies that are being walked.
	calls []*ast.BlockStmt
	steps int
	// visiting has the closures that are escaping and the records that are being combined. Both may refer to themselves.
	visiting map[value]bool

	// initializing is set during the walk of the program's initialization, which has no input.
	initializing bool
	// unreached is set within handlers that may never be called. Their decoders do not count.
	unreached bool
}

func (p *Program) newWalk(b bindings) *walk {
	return &walk{Program: p, facts: newFacts(), bindings: b, frame: newFrame(p.globals), visiting: map[value]bool{}}
}

// escape notes that v reaches code that the walk does not follow, which may read all of it, or call it.
func (w *walk) escape(v value) { w.escapeUnseen(v, map[value]bool{}) }

// escapeUnseen visits each value once. The paths through structs that refer to each other are too many.
func (w *walk) escapeUnseen(v value, seen map[value]bool) {
	switch v := v.(type) {
	case input:
		w.use(v.at)
		return
	case *stream:
		w.use(v.at)
		return
	case tuple:
		for _, item := range v {
			w.escapeUnseen(item, seen)
		}
		return
	case nil, constant, converted:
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
	case *record:
		for field := range v.typ.Underlying().(*types.Struct).Fields() {
			w.escapeUnseen(v.get(field), seen)
		}
	case *list:
		w.escapeUnseen(v.item.value, seen)
	case *function:
		w.escapeUnseen(v.receiver, seen)
		if v.literal != nil && !w.visiting[v] {
			w.visiting[v] = true
			w.escape(w.invoke(v, nil))
			delete(w.visiting, v)
		}
	}
}

// read evaluates expressions whose values the walk does not follow any further.
func (w *walk) read(list ...ast.Expr) {
	for _, e := range list {
		w.escape(w.eval(e))
	}
}

// outcome is the result of a condition.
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

// condition evaluates a boolean expression. Only bindings decide one: a variable with a constant may change later.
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
	w.read(e)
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

func (w *walk) isNil(v value) outcome {
	in, ok := v.(input)
	if !ok {
		return undecided
	}

	b := w.bindings[in.at]
	if b.absent {
		return isTrue
	}
	w.touch(in.at)
	if b.present {
		return isFalse
	}
	w.nilTested = ordered.Add(w.nilTested, in.at)
	return undecided
}

// compare tests two values for equality. dispatches is set for a switch or a table.
func (w *walk) compare(x, y value, dispatches bool) outcome {
	if _, ok := x.(constant); ok {
		x, y = y, x
	}
	w.escape(x)
	w.escape(y)

	in, isInput := x.(input)
	c, isConstant := y.(constant)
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
