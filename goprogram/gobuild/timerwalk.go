package gobuild

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// Nothing runs between messages, so a timer that outlives its call never fires. Whether a timer does outlive it depends
// on the order of statements, which package effects ignores. So this file walks each call in the order of the source,
// with the user's functions inlined, and keeps a list of the running timers.
//
// The walk takes all branches, and assumes that any later wait or Stop may end a timer. So it errs towards missing a
// timer, for which the user still gets the warning of the linter.

// groupGo is the full name of WaitGroup.Go, which the walk treats like a go statement.
const groupGo = "(*sync.WaitGroup).Go"

// maxInlined limits the number of function bodies that are walked for one call. A call that needs more is not refused.
const maxInlined = 10_000

// timer is a timer that has been started, and neither stopped nor awaited since.
type timer struct {
	// call is the call that has started the timer.
	call *ast.CallExpr
	// holder is the variable or field that the timer was assigned to, or nil if that is unknown.
	holder types.Object
	// isDiscarded is set if the result of call is not used, so that nothing can stop the timer.
	isDiscarded bool
	// inBackground is set if another goroutine has started the timer and then blocked, and so may be waiting for it.
	inBackground bool
}

// timerWalk walks the code of one goroutine.
type timerWalk struct {
	*gosource.Code
	// values has the possible targets of an indirect call.
	values []funcValue
	// running has the timers that are running at this point of the walk.
	running []timer
	// stack has the bodies of the functions that are being walked. A recursive call is skipped.
	stack []*ast.BlockStmt
	// deferred has the calls that the innermost of those functions has deferred so far.
	deferred []*ast.CallExpr
	// candidateWaits has the functions that the outermost walkIndirectCall has walked, and whether each one waits. It
	// is nil outside that call. Without it, iterators that range over each other would be walked in every order.
	candidateWaits map[*ast.BlockStmt]bool
	// inlined counts the calls of inline. The walks of all goroutines of one call share the counter.
	inlined *int
	// waits counts the points so far at which this goroutine blocks.
	waits int
	// isBackground is set for the goroutine of a go statement. It is walked only until it blocks, since the rest may
	// serve a later call that waits for it.
	isBackground bool
}

// timersLeftBy returns the timers that a call of fn leaves running.
func timersLeftBy(code *gosource.Code, fn *types.Func, values []funcValue) []timer {
	w := &timerWalk{Code: code, values: values, inlined: new(int)}
	if decl := code.FuncDecl(fn); decl != nil {
		w.inline(decl.Body)
	}
	if *w.inlined > maxInlined {
		return nil
	}
	return w.running
}

// isBlocked reports whether this is a background goroutine that has blocked, which ends its walk.
func (w *timerWalk) isBlocked() bool { return w.isBackground && w.waits > 0 }

// inline walks the body of a function, and then its deferred calls.
func (w *timerWalk) inline(body *ast.BlockStmt) {
	*w.inlined++
	if body == nil || *w.inlined > maxInlined || slices.Contains(w.stack, body) {
		return
	}

	outer := w.deferred
	w.stack = append(w.stack, body)
	w.deferred = nil
	w.walk(body)
	for _, call := range slices.Backward(w.deferred) {
		w.walk(call)
	}
	w.stack = w.stack[:len(w.stack)-1]
	w.deferred = outer
}

// walk visits code in the order of the source. Each case walks the children that matter itself.
func (w *timerWalk) walk(code ast.Node) {
	ast.Inspect(code, func(n ast.Node) bool {
		if w.isBlocked() {
			return false
		}

		switch n := n.(type) {
		case *ast.DeferStmt:
			w.deferred = append(w.deferred, n.Call)
		case *ast.GoStmt:
			w.walkGo(n.Call)
		case *ast.CallExpr:
			w.walkCall(n)
		case *ast.FuncLit:
			w.walkFuncValue(n, n.Body)
		case *ast.KeyValueExpr:
			w.walk(n.Key)
			w.walkOperand(n.Value)
		case *ast.SelectStmt:
			w.walkSelect(n)
		case *ast.ForStmt, *ast.RangeStmt:
			w.walkLoop(n)
		case *ast.SendStmt:
			w.walk(n.Value)
			w.noteSignal()
		case *ast.UnaryExpr:
			w.walk(n.X)
			if n.Op == token.ARROW {
				w.noteWait()
			}
		case *ast.SelectorExpr:
			w.walk(n.X)
			w.walkName(n)
		case *ast.Ident:
			w.walkName(n)
		default:
			return true
		}
		return false
	})
}

// walkCall walks the callee's expression and the arguments of a call, and then applies the call itself.
func (w *timerWalk) walkCall(call *ast.CallExpr) {
	fn, name := w.FuncOf(call.Fun), w.CalleeName(call)
	literal, isLiteral := ast.Unparen(call.Fun).(*ast.FuncLit)
	if !isLiteral {
		w.walk(call.Fun)
	}

	// A literal that is passed to a timer, as to time.AfterFunc, runs only when the timer fires, and is not walked.
	for _, arg := range call.Args {
		closure, isClosure := arg.(*ast.FuncLit)
		switch {
		case !isClosure:
			w.walkOperand(arg)
		case name == groupGo:
			w.walkGo(&ast.CallExpr{Fun: closure})
		case name == "(*sync.Once).Do":
			w.inline(closure.Body)
		case !slices.Contains(timerStarters, name):
			w.walk(arg)
		}
	}

	switch {
	case w.isBlocked(): // an argument has blocked
	case isLiteral:
		w.inline(literal.Body)
	case slices.Contains(timerStarters, name):
		w.startTimer(call, name)
	case name == "close":
		w.noteSignal()
	case fn == nil: // an indirect call, a conversion or a builtin
		if v, isVariable := w.Info.Uses[gosource.NameOf(call.Fun)].(*types.Var); isVariable {
			w.walkVariableCall(v, w.Info.TypeOf(call.Fun).Underlying())
		} else if callee := w.Info.Types[call.Fun]; callee.IsValue() { // such as the result of a call
			w.walkIndirectCall(callee.Type.Underlying())
		}
	case w.FuncDecl(fn) != nil:
		w.inline(w.FuncDecl(fn).Body)
	case fn.Name() == "Wait":
		w.noteWait()
	case w.Owns(fn.Pkg()): // the method of an interface
		for _, method := range w.Implementations(fn) {
			if decl := w.FuncDecl(method); decl != nil {
				w.inlinePossible(decl.Body)
			}
		}
	}
}

// walkVariableCall walks the call of the variable v, whose underlying type is t. A function of unknown origin may
// cancel a context, and so counts as a signal.
func (w *timerWalk) walkVariableCall(v *types.Var, t types.Type) {
	if !gotypes.Is[*types.Signature](t) || !w.Owns(v.Pkg()) { // a type parameter, or a library's field
		w.noteSignal()
	}
	w.walkIndirectCall(t)
}

// walkIndirectCall walks the call of a function value, which may be any function of the type t.
func (w *timerWalk) walkIndirectCall(t types.Type) {
	if w.candidateWaits == nil {
		w.candidateWaits = map[*ast.BlockStmt]bool{}
		defer func() { w.candidateWaits = nil }()
	}

	signature, isKnown := t.(*types.Signature)
	for _, f := range w.values {
		switch {
		case isKnown && !f.mayHaveType(signature):
		case f.body != nil:
			w.inlineCandidate(f.body)
		case f.isWait:
			w.noteWait()
		case isKnown && types.Identical(f.signature, t) && mayCancel(signature):
			w.noteSignal()
		}
	}
}

// inlineCandidate is inlinePossible for a possible target of an indirect call. It walks body once for each outermost
// walkIndirectCall, and after that only repeats its wait.
func (w *timerWalk) inlineCandidate(body *ast.BlockStmt) {
	// In these cases inline would walk nothing, and the function would be recorded as one that does not wait.
	if w.isBlocked() || slices.Contains(w.stack, body) {
		return
	}
	if waits, wasRead := w.candidateWaits[body]; wasRead {
		if waits {
			w.noteWait()
		}
		return
	}

	before := w.waits
	w.candidateWaits[body] = false
	w.inlinePossible(body)
	w.candidateWaits[body] = w.waits > before
}

// walkOperand walks an expression that is ranged over or passed on. If it yields a function from a variable or a call,
// that function may run at once too.
func (w *timerWalk) walkOperand(e ast.Expr) {
	w.walk(e)

	_, isLiteral := e.(*ast.FuncLit)
	t := w.Info.TypeOf(e)
	isIndirect := t != nil && gotypes.Is[*types.Signature](t) && !isLiteral && w.FuncOf(e) == nil
	if isIndirect && w.mayRunAtOnce(e) {
		w.walkIndirectCall(t.Underlying())
	}
}

// mayCancel reports whether a function may be a context.CancelFunc or a context.CancelCauseFunc.
func mayCancel(signature *types.Signature) bool {
	params := signature.Params()
	takesCause := params.Len() == 1 && gotypes.IsError(params.At(0).Type())
	return signature.Results().Len() == 0 && (params.Len() == 0 || takesCause)
}

// inlinePossible walks a function that may run at any time, or never. The function may end running timers, but the
// timers that it starts do not count.
func (w *timerWalk) inlinePossible(body *ast.BlockStmt) {
	before := slices.Clone(w.running)
	w.inline(body)
	w.keepOnly(before)
}

// keepOnly forgets the running timers that are not among timers.
func (w *timerWalk) keepOnly(timers []timer) {
	w.running = slices.DeleteFunc(w.running, func(t timer) bool {
		return !slices.ContainsFunc(timers, func(kept timer) bool { return kept.call == t.call })
	})
}

// startTimer notes a call of the function name, one of the timerStarters.
func (w *timerWalk) startTimer(call *ast.CallExpr, name string) {
	if len(call.Args) == 0 {
		return
	}
	if d := w.Info.Types[call.Args[0]].Value; d != nil && d.String() == "0" { // it is due before the message ends
		return
	}

	t := timer{call: call}
	switch parent := w.Parent(call).(type) {
	case *ast.ExprStmt:
		t.isDiscarded = true
	case *ast.AssignStmt:
		t.holder = w.holderOf(parent.Lhs[max(0, slices.Index(parent.Rhs, ast.Expr(call)))])
	}
	if receiver, ok := call.Fun.(*ast.SelectorExpr); ok && strings.HasSuffix(name, ".Reset") {
		t.holder = w.holderOf(receiver.X)
		t.isDiscarded = false
	}

	w.running = append(w.running, t)
	if name == "time.Sleep" {
		w.noteWait()
	}
}

// holderOf returns the variable or field that e names, or nil.
func (w *timerWalk) holderOf(e ast.Expr) types.Object {
	if id := gosource.NameOf(e); id != nil {
		return w.Info.ObjectOf(id)
	}
	return nil
}

// walkName handles an identifier or a selector. A function of the user's that is named without a call may be called by
// a library, as by sync.Once. A method Stop that is not the user's stops timers, even as a method value.
func (w *timerWalk) walkName(e ast.Expr) {
	call, isCall := w.Parent(e).(*ast.CallExpr)
	isValue := !isCall || call.Fun != e

	selector, isSelector := e.(*ast.SelectorExpr)
	switch decl := w.FuncDecl(w.FuncOf(e)); {
	case decl != nil && isValue:
		w.walkFuncValue(e, decl.Body)
	case decl == nil && isSelector && selector.Sel.Name == "Stop": // also of an interface
		w.stopTimers(selector.X)
	}
}

// walkFuncValue walks the body of a literal or a named function that e uses as a value. Its waits count only if it may
// run at this point.
func (w *timerWalk) walkFuncValue(e ast.Expr, body *ast.BlockStmt) {
	waits := w.waits
	w.inlinePossible(body)
	if !w.mayRunAtOnce(e) {
		w.waits = waits
	}
}

// mayRunAtOnce reports whether a function value may block the goroutine where it stands: as an iterator, or as the
// argument of a library. An argument of the user's own function does not count, since the walk sees where that function
// calls it.
func (w *timerWalk) mayRunAtOnce(value ast.Expr) bool {
	switch parent := w.Parent(value).(type) {
	case *ast.RangeStmt:
		return true
	case *ast.ParenExpr, *ast.KeyValueExpr, *ast.CompositeLit, *ast.UnaryExpr: // such as a library's options
		return w.mayRunAtOnce(parent.(ast.Expr))
	case *ast.CallExpr:
		if w.Info.Types[parent.Fun].IsType() { // a conversion
			return w.mayRunAtOnce(parent)
		}
		fn, name := w.FuncOf(parent.Fun), w.CalleeName(parent)
		runsElsewhere := name == groupGo || slices.Contains(timerStarters, name)
		return fn != nil && !w.Owns(fn.Pkg()) && !runsElsewhere
	}
	return false
}

// stopTimers ends the timers that a call of Stop on the expression of may stop. If no running timer was assigned to
// that variable or field, it may be an alias of any timer.
func (w *timerWalk) stopTimers(of ast.Expr) {
	holder := w.holderOf(of)
	isHeld := func(t timer) bool { return holder != nil && t.holder == holder }
	isAlias := !slices.ContainsFunc(w.running, isHeld)

	w.running = slices.DeleteFunc(w.running, func(t timer) bool {
		mayBeAssigned := t.holder == nil && !t.inBackground // such as the result of a function
		return !t.isDiscarded && (isHeld(t) || isAlias || mayBeAssigned)
	})
}

// noteWait notes that the goroutine blocks. Time passes while the call's own goroutine waits, so all timers so far can
// fire.
func (w *timerWalk) noteWait() {
	w.waits++
	if !w.isBackground {
		w.running = nil
	}
}

// noteSignal notes a statement that may tell other goroutines to end, such as a send or a close. Their timers then no
// longer count.
func (w *timerWalk) noteSignal() {
	w.running = slices.DeleteFunc(w.running, func(t timer) bool { return t.inBackground })
}

// walkGo walks the call of a go statement as a new goroutine, and adds the timers that it leaves running.
func (w *timerWalk) walkGo(call *ast.CallExpr) {
	other := &timerWalk{Code: w.Code, values: w.values, stack: slices.Clone(w.stack), inlined: w.inlined,
		isBackground: true}
	other.walk(call)
	for _, t := range other.running {
		t.inBackground = other.isBlocked()
		w.running = append(w.running, t)
	}
}

// walkSelect walks a select statement.
func (w *timerWalk) walkSelect(n *ast.SelectStmt) {
	before := slices.Clone(w.running)
	blocks, sends := true, false
	for _, clause := range n.Body.List {
		switch comm := clause.(*ast.CommClause).Comm.(type) {
		case nil:
			blocks = false
		case *ast.SendStmt:
			sends = true
			w.noteSignal()
		default:
			receive := gosource.First(comm, func(e *ast.UnaryExpr) bool { return e.Op == token.ARROW })
			if receive != nil {
				w.walk(receive.X)
			}
		}
	}

	// A timer in the cases of a select that sends, or that has a default, is a timeout that is rarely needed. It does
	// not count.
	if sends || !blocks {
		w.keepOnly(before)
	}
	if blocks {
		w.noteWait()
	}
	for _, clause := range n.Body.List {
		for _, statement := range clause.(*ast.CommClause).Body {
			w.walk(statement)
		}
	}
}

// walkLoop walks a for statement once. A loop that waits may start a timer at the end of its body for the next pass, so
// its wait is repeated after the body.
func (w *timerWalk) walkLoop(n ast.Node) {
	waits := w.waits
	switch n := n.(type) {
	case *ast.RangeStmt:
		w.walkOperand(n.X)
		if t := w.Info.TypeOf(n.X); t != nil {
			if _, isChannel := t.Underlying().(*types.Chan); isChannel {
				w.noteWait()
			}
		}
		w.walk(n.Body)
	case *ast.ForStmt:
		for _, part := range []ast.Node{n.Init, n.Cond, n.Body, n.Post} {
			if part != nil {
				w.walk(part)
			}
		}
	}

	if w.waits > waits {
		w.noteWait()
	}
}
