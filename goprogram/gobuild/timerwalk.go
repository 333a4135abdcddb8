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

// Nothing runs between messages, so a timer that outlives its call never fires. Whether it does depends on the order of
// statements, which package effects ignores. This file reads each call in the order of the source instead, with the
// user's functions inlined. It takes all branches, and any later wait or stop for one that may concern the timer. So it
// errs towards the warning of lint.

// groupGo is the full name of the method that starts a goroutine.
const groupGo = "(*sync.WaitGroup).Go"

// maxInlined limits the functions that are read for one call, which is not refused if it has more.
const maxInlined = 10_000

// timer is one that has been started, and neither stopped nor awaited since.
type timer struct {
	call *ast.CallExpr
	// holder is the variable or field that has it, or nil if that is unknown.
	holder types.Object
	// isLost is set if nothing can stop it, and inBackground if a goroutine waits for it.
	isLost, inBackground bool
}

// timerWalk reads the code of one goroutine.
type timerWalk struct {
	*gosource.Code
	// values has the functions that a variable may hold.
	values  []funcValue
	running []timer
	// stack has the functions that are being read, and deferred the calls that they have deferred.
	stack    []*ast.BlockStmt
	deferred []*ast.CallExpr
	// tried has the functions that this goroutine's outermost callAny has read, and whether each waits. It is nil
	// outside that call. Without it, iterators that range over others would be read in every order.
	tried map[*ast.BlockStmt]bool
	// inlined counts the functions that were read, also for other goroutines of the call. waits counts the waits.
	inlined *int
	waits   int
	// isBackground is set for a go statement. That is read only until it blocks, since the rest may serve a later call
	// that waits for it.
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

func (w *timerWalk) isBlocked() bool { return w.isBackground && w.waits > 0 }

// inline reads the body of a function, and then its deferred calls.
func (w *timerWalk) inline(body *ast.BlockStmt) {
	*w.inlined++
	if body == nil || *w.inlined > maxInlined || slices.Contains(w.stack, body) {
		return
	}

	outer := w.deferred
	w.stack, w.deferred = append(w.stack, body), nil
	w.read(body)
	for _, call := range slices.Backward(w.deferred) {
		w.read(call)
	}
	w.stack, w.deferred = w.stack[:len(w.stack)-1], outer
}

func (w *timerWalk) read(code ast.Node) {
	ast.Inspect(code, func(n ast.Node) bool {
		if w.isBlocked() {
			return false
		}

		switch n := n.(type) {
		case *ast.DeferStmt:
			w.deferred = append(w.deferred, n.Call)
		case *ast.GoStmt:
			w.spawn(n.Call)
		case *ast.CallExpr:
			w.call(n)
		case *ast.FuncLit:
			w.value(n, n.Body)
		case *ast.KeyValueExpr:
			w.read(n.Key)
			w.operand(n.Value)
		case *ast.SelectStmt:
			w.choose(n)
		case *ast.ForStmt, *ast.RangeStmt:
			w.loop(n)
		case *ast.SendStmt:
			w.read(n.Value)
			w.signal()
		case *ast.UnaryExpr:
			w.read(n.X)
			if n.Op == token.ARROW {
				w.wait()
			}
		case *ast.SelectorExpr:
			w.read(n.X)
			w.name(n)
		case *ast.Ident:
			w.name(n)
		default:
			return true
		}
		return false
	})
}

func (w *timerWalk) call(call *ast.CallExpr) {
	fn, name := w.FuncOf(call.Fun), w.CalleeName(call)
	literal, isLiteral := ast.Unparen(call.Fun).(*ast.FuncLit)
	if !isLiteral {
		w.read(call.Fun)
	}

	for _, arg := range call.Args {
		closure, isClosure := arg.(*ast.FuncLit)
		switch {
		case !isClosure:
			w.operand(arg)
		case name == groupGo:
			w.spawn(&ast.CallExpr{Fun: closure})
		case name == "(*sync.Once).Do":
			w.inline(closure.Body)
		case !slices.Contains(timerStarters, name):
			w.read(arg)
		}
	}

	switch {
	case w.isBlocked():
	case isLiteral:
		w.inline(literal.Body)
	case slices.Contains(timerStarters, name):
		w.start(call, name)
	case name == "close":
		w.signal()
	case fn == nil:
		if v, isVariable := w.Info.Uses[gosource.NameOf(call.Fun)].(*types.Var); isVariable {
			w.callVariable(v, w.Info.TypeOf(call.Fun).Underlying())
		} else if callee := w.Info.Types[call.Fun]; callee.IsValue() { // such as the result of a call
			w.callAny(callee.Type.Underlying())
		}
	case w.FuncDecl(fn) != nil:
		w.inline(w.FuncDecl(fn).Body)
	case fn.Name() == "Wait":
		w.wait()
	case w.Owns(fn.Pkg()): // the method of an interface
		for _, method := range w.Implementations(fn) {
			if decl := w.FuncDecl(method); decl != nil {
				w.mention(decl.Body)
			}
		}
	}
}

// callVariable reads the call of a variable.
func (w *timerWalk) callVariable(v *types.Var, t types.Type) {
	if !gotypes.Is[*types.Signature](t) || !w.Owns(v.Pkg()) { // a type parameter, or a library's field
		w.signal()
	}
	w.callAny(t)
}

// callAny reads the call of a value, which may be any function of the type t.
func (w *timerWalk) callAny(t types.Type) {
	if w.tried == nil {
		w.tried = map[*ast.BlockStmt]bool{}
		defer func() { w.tried = nil }()
	}

	signature, isKnown := t.(*types.Signature)
	for _, f := range w.values {
		switch {
		case isKnown && !f.mayBe(signature):
		case f.body != nil:
			w.mentionOnce(f.body)
		case f.isWait:
			w.wait()
		case isKnown && types.Identical(f.signature, t) && mayCancel(signature):
			w.signal()
		}
	}
}

// mentionOnce mentions a function once for each outermost callAny. Later calls only repeat its wait.
func (w *timerWalk) mentionOnce(body *ast.BlockStmt) {
	// In these cases nothing would be read, so the function would seem not to wait.
	if w.isBlocked() || slices.Contains(w.stack, body) {
		return
	}
	if waits, wasRead := w.tried[body]; wasRead {
		if waits {
			w.wait()
		}
		return
	}

	before := w.waits
	w.tried[body] = false
	w.mention(body)
	w.tried[body] = w.waits > before
}

// operand reads an expression that is ranged over or passed on. A function from a variable or a call may run at once too.
func (w *timerWalk) operand(e ast.Expr) {
	w.read(e)

	_, isLiteral := e.(*ast.FuncLit)
	t := w.Info.TypeOf(e)
	isIndirect := t != nil && gotypes.Is[*types.Signature](t) && !isLiteral && w.FuncOf(e) == nil
	if isIndirect && w.mayRunAtOnce(e) {
		w.callAny(t.Underlying())
	}
}

// mayCancel reports whether a function may be a context.CancelFunc or a context.CancelCauseFunc.
func mayCancel(signature *types.Signature) bool {
	params := signature.Params()
	takesCause := params.Len() == 1 && gotypes.IsError(params.At(0).Type())
	return signature.Results().Len() == 0 && (params.Len() == 0 || takesCause)
}

// mention reads a function that may run at any time or never. It may end the timers so far, but its own do not count.
func (w *timerWalk) mention(body *ast.BlockStmt) {
	before := slices.Clone(w.running)
	w.inline(body)
	w.keepOnly(before)
}

func (w *timerWalk) keepOnly(timers []timer) {
	w.running = slices.DeleteFunc(w.running, func(t timer) bool {
		return !slices.ContainsFunc(timers, func(kept timer) bool { return kept.call == t.call })
	})
}

func (w *timerWalk) start(call *ast.CallExpr, name string) {
	if len(call.Args) == 0 {
		return
	}
	if d := w.Info.Types[call.Args[0]].Value; d != nil && d.String() == "0" { // it is due before the message ends
		return
	}

	t := timer{call: call}
	switch parent := w.Parent(call).(type) {
	case *ast.ExprStmt:
		t.isLost = true
	case *ast.AssignStmt:
		t.holder = w.holderOf(parent.Lhs[max(0, slices.Index(parent.Rhs, ast.Expr(call)))])
	}
	if receiver, ok := call.Fun.(*ast.SelectorExpr); ok && strings.HasSuffix(name, ".Reset") {
		t.holder, t.isLost = w.holderOf(receiver.X), false
	}

	w.running = append(w.running, t)
	if name == "time.Sleep" {
		w.wait()
	}
}

func (w *timerWalk) holderOf(e ast.Expr) types.Object {
	if id := gosource.NameOf(e); id != nil {
		return w.Info.ObjectOf(id)
	}
	return nil
}

// name reads the name of a function or method. A value may be called by a library, as by sync.Once.
func (w *timerWalk) name(e ast.Expr) {
	call, isCall := w.Parent(e).(*ast.CallExpr)
	isValue := !isCall || call.Fun != e

	selector, isSelector := e.(*ast.SelectorExpr)
	switch decl := w.FuncDecl(w.FuncOf(e)); {
	case decl != nil && isValue:
		w.value(e, decl.Body)
	case decl == nil && isSelector && selector.Sel.Name == "Stop": // also of an interface
		w.stop(selector.X)
	}
}

// value reads a literal or a named function that e stands for without calling it.
func (w *timerWalk) value(e ast.Expr, body *ast.BlockStmt) {
	waits := w.waits
	w.mention(body)
	if !w.mayRunAtOnce(e) {
		w.waits = waits
	}
}

// mayRunAtOnce reports whether a function value may block the goroutine where it stands: as an iterator, or as the
// argument of a library. The user's own functions show when they call theirs.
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

// stop ends the timers that an expression may stand for. If its holder has none, it may be another name for any.
func (w *timerWalk) stop(of ast.Expr) {
	holder := w.holderOf(of)
	isHeld := func(t timer) bool { return holder != nil && t.holder == holder }
	isAlias := !slices.ContainsFunc(w.running, isHeld)

	w.running = slices.DeleteFunc(w.running, func(t timer) bool {
		mayBeAssigned := t.holder == nil && !t.inBackground // such as the result of a function
		return !t.isLost && (isHeld(t) || isAlias || mayBeAssigned)
	})
}

// wait notes that the goroutine blocks. Time passes while the call itself waits, so its timers can fire.
func (w *timerWalk) wait() {
	w.waits++
	if !w.isBackground {
		w.running = nil
	}
}

// signal notes a statement that may tell other goroutines to end.
func (w *timerWalk) signal() {
	w.running = slices.DeleteFunc(w.running, func(t timer) bool { return t.inBackground })
}

// spawn reads the call of a go statement.
func (w *timerWalk) spawn(call *ast.CallExpr) {
	other := &timerWalk{Code: w.Code, values: w.values, stack: slices.Clone(w.stack), inlined: w.inlined,
		isBackground: true}
	other.read(call)
	for _, t := range other.running {
		t.inBackground = other.isBlocked()
		w.running = append(w.running, t)
	}
}

// choose reads a select statement.
func (w *timerWalk) choose(n *ast.SelectStmt) {
	before := slices.Clone(w.running)
	blocks, sends := true, false
	for _, clause := range n.Body.List {
		switch comm := clause.(*ast.CommClause).Comm.(type) {
		case nil:
			blocks = false
		case *ast.SendStmt:
			sends = true
			w.signal()
		default:
			if receive := gosource.First(comm, func(e *ast.UnaryExpr) bool { return e.Op == token.ARROW }); receive != nil {
				w.read(receive.X)
			}
		}
	}

	// The timeout of a send, or of a mere look, is mostly never needed.
	if sends || !blocks {
		w.keepOnly(before)
	}
	if blocks {
		w.wait()
	}
	for _, clause := range n.Body.List {
		for _, statement := range clause.(*ast.CommClause).Body {
			w.read(statement)
		}
	}
}

// loop reads a for statement. If that waits, it may start a timer at its end for the next pass.
func (w *timerWalk) loop(n ast.Node) {
	waits := w.waits
	switch n := n.(type) {
	case *ast.RangeStmt:
		w.operand(n.X)
		if t := w.Info.TypeOf(n.X); t != nil {
			if _, isChannel := t.Underlying().(*types.Chan); isChannel {
				w.wait()
			}
		}
		w.read(n.Body)
	case *ast.ForStmt:
		for _, part := range []ast.Node{n.Init, n.Cond, n.Body, n.Post} {
			if part != nil {
				w.read(part)
			}
		}
	}

	if w.waits > waits {
		w.wait()
	}
}
