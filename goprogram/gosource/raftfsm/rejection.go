package raftfsm

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// A search counts the kinds of command that it has applied with success, so it must notice a rejected entry. Many
// machines log an error and return nil, or put the error into an unexported field of their reply. Only the statements
// that ran then show the rejection, and this file finds them. Its rules are guesses, so within one version of a program
// no violation depends on them.

// Rejections returns the statements that run only if apply or one of its branches gives up on an entry, before it has
// changed the state.
func (s *Source) Rejections(apply *types.Func, branches []Branch) []ast.Stmt {
	r := &rejectionFinder{Source: s, seen: map[*ast.FuncDecl]bool{}}
	if decl := s.FuncDecl(apply); decl != nil && len(branches) == 0 {
		r.scan(decl.Body.List)
	}
	for _, b := range branches {
		r.scan(b.Body)
	}
	return r.found
}

// rejectionFinder is the state of one call of Rejections.
type rejectionFinder struct {
	*Source
	// seen has the callees that have been scanned.
	seen map[*ast.FuncDecl]bool
	// found is the result so far.
	found []ast.Stmt
}

// scan collects the rejections of a handler up to its first direct write. If the handler leaves its work to one call,
// scan goes on in the callee.
func (r *rejectionFinder) scan(code []ast.Stmt) {
	var last *ast.CallExpr  // the call in which the scan goes on
	mayHaveWritten := false // a call may have changed the state
	for _, statement := range code {
		test, isIf := statement.(*ast.IfStmt)
		switch {
		case isIf && r.rejects(test, mayHaveWritten):
			r.found = append(r.found, test.Body.List[0])
			mayHaveWritten = mayHaveWritten || (test.Init != nil && !r.writesNoState(test.Init))
			continue
		case r.onlyReturnsError([]ast.Stmt{statement}):
			r.found = append(r.found, statement)
			return
		case !isIf && r.writesDirectly(statement):
			return
		}

		if _, deferred := statement.(*ast.DeferStmt); deferred {
			continue
		}

		// Follow a call only if it is the first to write, and is followed by no other writing call and by no if other
		// than a rejection. The handler may tolerate the failure of any call but its only one.
		if call := r.firstWritingCall(statement); call != nil || isIf {
			last = nil
			if !mayHaveWritten && !isIf {
				last = call
			}
		}
		if exit, returns := statement.(*ast.ReturnStmt); returns && !mayHaveWritten && last == nil {
			last = r.firstOwnCall(exit) // a handler that only reads may reject too
		}
		mayHaveWritten = mayHaveWritten || !r.writesNoState(statement)
	}

	if last == nil {
		return
	}
	for _, callee := range r.calleesOf(last) {
		if !r.seen[callee] {
			r.seen[callee] = true
			r.scan(callee.Body.List)
		}
	}
}

// firstOwnCall returns the first call of one of the user's functions in code, or nil.
func (s *Source) firstOwnCall(code ast.Node) *ast.CallExpr {
	return gosource.First(code, func(call *ast.CallExpr) bool { return s.calleesOf(call) != nil })
}

// rejects reports whether the body of an if gives up on the entry. Once the handler may have written, only an error
// shows that.
func (r *rejectionFinder) rejects(test *ast.IfStmt, mayHaveWritten bool) bool {
	body := test.Body.List
	if len(body) == 0 || r.onlyReturnsError(body) {
		return len(body) > 0
	}
	if !mayHaveWritten && r.endsInRefusal(body) {
		return true
	}
	if !r.writesNoState(test.Body) {
		return false
	}

	exit, returns := body[len(body)-1].(*ast.ReturnStmt)
	if c, ok := test.Cond.(*ast.BinaryExpr); ok && r.hasErrorType(c.X) {
		// An error that is only logged after a write comes from a side effect, such as a notification.
		isSideEffect := mayHaveWritten && test.Init != nil && !returns

		// A body that returns only for some errors goes on after the others, such as that of an absent key.
		toleratesSome := !returns && slices.ContainsFunc(body, returnsSometimes)
		return c.Op == token.NEQ && r.Info.Types[c.Y].IsNil() && !isSideEffect && !toleratesSome
	}

	// Any other if rejects by an early return that has no results but nil and false.
	isResult := func(e ast.Expr) bool { return !r.Info.Types[e].IsNil() && kindName(e) != "false" }
	return returns && !mayHaveWritten && !slices.ContainsFunc(exit.Results, isResult)
}

// returnsSometimes reports whether a statement is an if without else that has a return.
func returnsSometimes(statement ast.Stmt) bool {
	test, isIf := statement.(*ast.IfStmt)
	return isIf && test.Else == nil && gosource.First(test.Body, func(*ast.ReturnStmt) bool { return true }) != nil
}

// endsInRefusal reports whether code only returns the result of a function that builds a refusal, as in
// `return fail("no such key")`: it writes nothing, and returns nil or mentions an error.
func (s *Source) endsInRefusal(code []ast.Stmt) bool {
	exit, ok := code[len(code)-1].(*ast.ReturnStmt)
	if !ok || len(exit.Results) != 1 || !s.writesNoState(code[:len(code)-1]...) {
		return false
	}
	decl := s.FuncDecl(s.Callee(exit.Results[0]))
	if decl == nil || !s.writesNoState(decl.Body) {
		return false
	}

	body := decl.Body.List
	last, ok := body[len(body)-1].(*ast.ReturnStmt) // a function with a result is not empty
	if !ok || len(last.Results) == 0 {
		return false
	}
	return gosource.First(last, s.hasErrorType) != nil || s.Info.Types[last.Results[0]].IsNil()
}

// onlyReturnsError reports whether code writes no state before it ends by returning a new or predefined error, perhaps
// in a struct.
func (s *Source) onlyReturnsError(code []ast.Stmt) bool {
	if len(code) == 0 || !s.writesNoState(code[:len(code)-1]...) {
		return false
	}
	exit, ok := code[len(code)-1].(*ast.ReturnStmt)
	return ok && slices.ContainsFunc(exit.Results, s.holdsError)
}

// holdsError reports whether e is a package variable of the type error or a call of New or Errorf, or a literal that
// contains one.
func (s *Source) holdsError(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.UnaryExpr:
		return s.holdsError(e.X)
	case *ast.KeyValueExpr:
		return s.holdsError(e.Value)
	case *ast.CompositeLit:
		return slices.ContainsFunc(e.Elts, s.holdsError)
	case *ast.SelectorExpr:
		return s.holdsError(e.Sel)
	case *ast.Ident:
		return gotypes.IsPackageVariable(s.Info.Uses[e]) && s.hasErrorType(e)
	case *ast.CallExpr:
		return s.hasErrorType(e) && (kindName(e.Fun) == "New" || kindName(e.Fun) == "Errorf")
	}
	return false
}

func (s *Source) hasErrorType(e ast.Expr) bool {
	return s.Info.TypeOf(e) == types.Universe.Lookup("error").Type()
}

// writesNoState reports whether no statement of code has a write that is Unknown or more certain. Such code only reads,
// logs and returns.
func (s *Source) writesNoState(code ...ast.Stmt) bool {
	return !slices.ContainsFunc(code, func(statement ast.Stmt) bool {
		return s.Whole().Of(effects.Writes, statement) >= effects.Unknown
	})
}

// possibleWrites returns the sites in code that may change the state. An unknown write counts, so this errs towards an
// entry that has succeeded. Logs, metrics and a stored error, such as that of a reply, are no state.
func (s *Source) possibleWrites(code ast.Node) []effects.Site {
	return slices.DeleteFunc(s.Whole().Sites(effects.Writes, code), func(site effects.Site) bool {
		return site.Answer < effects.Unknown
	})
}

// writesDirectly reports whether code changes the state itself, and not in a callee, which may yet reject the entry.
func (s *Source) writesDirectly(code ast.Node) bool {
	return slices.ContainsFunc(s.possibleWrites(code), func(site effects.Site) bool { return !site.InCall })
}

// firstWritingCall returns the first call in code that may change the state, or nil.
func (s *Source) firstWritingCall(code ast.Node) *ast.CallExpr {
	sites := s.possibleWrites(code)
	return gosource.First(code, func(call *ast.CallExpr) bool {
		return slices.ContainsFunc(sites, func(site effects.Site) bool { return site.InCall && site.Pos == call.Lparen })
	})
}
