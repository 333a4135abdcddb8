package raftfsm

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// Most machines decode an entry and then dispatch on the kind of its command, as in `switch c.Op`. This file finds that
// dispatch, so that a search can report which kinds of command it has applied.

// Branch is the code that applies one kind of command.
type Branch struct {
	// Name is the constant or type that selects the branch, or several of them joined by " or ".
	Name string
	// Body is not empty.
	Body []ast.Stmt

	// subject is the value that the switch tests, if the branch is the clause of a switch.
	subject subject
}

// maxCallDepth limits the depth of the calls that are followed from Apply.
const maxCallDepth = 5

// Branches returns the branches among which apply chooses by the kind of an entry, or nil if it finds no such choice.
// That dispatch is a switch, a chain of ifs, a table of handlers or a method of an interface. If the entry passes
// several, it is the one with the most branches, together with the other switches on the same value.
func (s *Source) Branches(apply *types.Func) []Branch {
	if apply == nil {
		return nil
	}
	d := s.newDispatchFinder()
	d.machine = gotypes.Receiver(apply)
	return d.withOtherSwitches(d.largestIn(apply))
}

// LargestDispatch is like Branches, but returns the largest dispatch alone, without other switches. That may also be a
// call through an interface to one of several stores. It is a second guess at the kinds of command: a search is
// undecided if too few kinds have succeeded, and passes if either guess has enough successes.
func (s *Source) LargestDispatch(apply *types.Func) []Branch {
	return s.newDispatchFinder().largestIn(apply)
}

func (s *Source) newDispatchFinder() *dispatchFinder {
	return &dispatchFinder{Source: s, tainted: map[types.Object]bool{}, seen: map[*ast.FuncDecl]bool{},
		expanded: map[ast.Stmt]bool{}, arguments: map[*types.Var]ast.Expr{}}
}

// largestIn returns the largest dispatch that apply reaches. The parameters of apply are the source of the taint.
func (d *dispatchFinder) largestIn(apply *types.Func) []Branch {
	decl := d.FuncDecl(apply)
	if decl == nil {
		return nil
	}
	d.seen[decl] = true
	d.taintAll(decl.Type.Params)
	return d.largestDispatch(decl.Body.List, 0)
}

// dispatchFinder follows an entry through the code, and collects the choices that depend on it.
type dispatchFinder struct {
	*Source
	// tainted has the local variables whose values may depend on the entry.
	tainted map[types.Object]bool
	// seen has the functions that have been entered.
	seen map[*ast.FuncDecl]bool
	// expanded has the first statement of each pair of branches that expandPair has entered. It ends the recursion for
	// a batch, which leads back to the same pair.
	expanded map[ast.Stmt]bool
	// arguments has the argument for each parameter of the functions in seen, at the call that entered them.
	arguments map[*types.Var]ast.Expr
	// allBranches has the branches of every choice so far, not only of the largest.
	allBranches []Branch
	// machine is the receiver of Apply. If it is nil, the implementations of a store's interface count as kinds.
	machine *types.Named
}

// largestDispatch returns the largest dispatch in code and its callees that is not within a branch of another.
func (d *dispatchFinder) largestDispatch(code []ast.Stmt, depth int) (best []Branch) {
	consider := func(branches []Branch) {
		// Of two dispatches of equal size the later one wins: the earlier one mostly only decodes or validates.
		if len(branches) >= max(2, len(best)) {
			best = branches
		}
	}

	block := &ast.BlockStmt{List: code}
	d.propagate(block)
	inBranch := map[ast.Node]bool{}
	ast.Inspect(block, func(n ast.Node) bool {
		if inBranch[n] {
			return false
		}

		branches := slices.DeleteFunc(d.branchesOf(n), func(b Branch) bool { return len(b.Body) == 0 })
		if d.onlyMapToConstants(branches) {
			branches = nil
		}
		d.allBranches = append(d.allBranches, branches...)

		if len(branches) >= 2 {
			consider(d.expandPair(branches, depth))
			for _, b := range branches {
				for _, statement := range b.Body {
					inBranch[statement] = true
				}
			}
		} else if call, ok := n.(*ast.CallExpr); ok && depth < maxCallDepth {
			for _, callee := range d.enterCallees(call) {
				consider(d.largestDispatch(callee.Body.List, depth+1))
			}
		}
		return true
	})
	return best
}

// expandPair replaces each of two branches by a larger dispatch within it. Such a pair mostly chooses between versions
// of a format, or between one command and a batch. More than two branches are returned as they are.
func (d *dispatchFinder) expandPair(branches []Branch, depth int) (all []Branch) {
	if len(branches) > 2 || d.expanded[branches[0].Body[0]] {
		return branches
	}
	d.expanded[branches[0].Body[0]] = true

	for _, b := range branches {
		if inner := d.largestDispatch(b.Body, depth); len(inner) > 2 {
			all = append(all, inner...)
		} else {
			all = append(all, b)
		}
	}
	return all
}

// onlyMapToConstants reports whether the branches only translate a value, as a String method does.
func (d *dispatchFinder) onlyMapToConstants(branches []Branch) bool {
	return !slices.ContainsFunc(branches, func(b Branch) bool {
		r, ok := b.Body[0].(*ast.ReturnStmt)
		return !ok || len(r.Results) == 0 || !d.isConstant(r.Results[0])
	})
}

// branchesOf returns the branches of n, if n makes a choice that depends on the entry.
func (d *dispatchFinder) branchesOf(n ast.Node) []Branch {
	switch n := n.(type) {
	case *ast.SwitchStmt:
		if n.Tag == nil {
			return d.chainInSwitch(n)
		}
		if d.isKind(n.Tag) {
			return clauseBranches(n.Body, d.subjectOf(n.Tag))
		}
	case *ast.TypeSwitchStmt:
		for assertion := range gosource.Nodes[*ast.TypeAssertExpr](n.Assign) {
			if d.isKind(assertion.X) {
				return clauseBranches(n.Body, d.subjectOf(assertion.X))
			}
		}
	case *ast.BlockStmt:
		return d.chainOfIfs(n.List)
	case *ast.CaseClause:
		return d.chainOfIfs(n.Body)
	case *ast.IndexExpr: // handlers[c.Op]
		if d.isKind(n.Index) {
			return d.handlers(d.Info.TypeOf(n.X))
		}
	case *ast.SelectorExpr: // c.Apply(state), where c is an interface
		if method := d.FuncOf(n); method != nil && gotypes.IsAbstract(method) && d.isKind(n.X) && !d.callsStore(n) {
			return d.implementationBranches(method)
		}
	}
	return nil
}

// isKind reports whether e may be the kind of a command. Log.Type is Raft's, and the same for all commands.
func (d *dispatchFinder) isKind(e ast.Expr) bool {
	if t, ok := types.Unalias(d.Info.TypeOf(e)).(*types.Named); ok && t.Obj().Name() == "LogType" {
		if t.Obj().Pkg().Scope().Lookup("LogCommand") != nil {
			return false
		}
	}
	return !d.hasErrorType(e) && d.dependsOnEntry(e)
}

// clauseBranches returns the branches of a switch on tested. It leaves out the default clause, which is for unknown
// kinds, and a clause for nil.
func clauseBranches(body *ast.BlockStmt, tested subject) (branches []Branch) {
	for _, statement := range body.List {
		clause := statement.(*ast.CaseClause)
		var names []string
		for _, e := range clause.List {
			names = append(names, kindName(e))
		}
		if name := strings.Join(names, " or "); name != "" && name != "nil" {
			branches = append(branches, Branch{Name: name, Body: clause.Body, subject: tested})
		}
	}
	return branches
}

// kindName returns the name of a constant, type or field without its qualifier, such as Put for *pb.Put.
func kindName(e ast.Expr) string {
	switch e := ast.Unparen(e).(type) {
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.StarExpr:
		return kindName(e.X)
	case *ast.CallExpr:
		if len(e.Args) == 0 {
			return kindName(e.Fun)
		}
		return kindName(e.Args[0]) // a conversion
	}
	return types.ExprString(e)
}

// chain has the if statements of one block as branches, grouped by the expression that they test.
type chain struct {
	// bySubject has the groups, by the text of that expression.
	bySubject map[string][]Branch
	// longest is the largest group.
	longest []Branch
}

func (c *chain) add(subject ast.Expr, b Branch) {
	key := types.ExprString(subject)
	c.bySubject[key] = append(c.bySubject[key], b)
	if len(c.bySubject[key]) > len(c.longest) {
		c.longest = c.bySubject[key]
	}
}

// chainOfIfs returns the largest group of ifs and else-ifs in code that test the same value of the entry. An if that
// only returns an error validates the command, and is no kind.
func (d *dispatchFinder) chainOfIfs(code []ast.Stmt) []Branch {
	c := chain{bySubject: map[string][]Branch{}}
	for _, statement := range code {
		for test, ok := statement.(*ast.IfStmt); ok; test, ok = test.Else.(*ast.IfStmt) {
			subject, kind := d.testedKind(test.Cond)
			// The test may be in the init statement, as in `if set, ok := c.(*Set); ok`.
			if init, ok := test.Init.(*ast.AssignStmt); ok && subject == nil {
				subject, kind = d.testedKind(init.Rhs[0])
			}
			if subject != nil && d.isKind(subject) && !d.onlyReturnsError(test.Body.List) {
				c.add(subject, Branch{Name: kindName(kind), Body: test.Body.List})
			}
		}
	}
	return c.longest
}

// chainInSwitch treats a switch without a tag as a chain of ifs.
func (d *dispatchFinder) chainInSwitch(n *ast.SwitchStmt) []Branch {
	var ifs []ast.Stmt
	for _, statement := range n.Body.List {
		if clause := statement.(*ast.CaseClause); clause.List != nil {
			ifs = append(ifs, &ast.IfStmt{Cond: clause.List[0], Body: &ast.BlockStmt{List: clause.Body}})
		}
	}
	return d.chainOfIfs(ifs)
}

// testedKind splits a test into the tested value and the kind: c.Op == "set" into c.Op and "set", for example. It also
// knows c.Set != nil, c.(*Set), c.IsSet() and HasPrefix(text, "set"). It returns nil for any other expression.
func (d *dispatchFinder) testedKind(test ast.Expr) (subject, kind ast.Expr) {
	switch e := ast.Unparen(test).(type) {
	case *ast.TypeAssertExpr:
		return e.X, e.Type
	case *ast.CallExpr:
		if len(e.Args) == 2 && d.isConstant(e.Args[1]) {
			return e.Args[0], e.Args[1]
		}
		if getter, ok := e.Fun.(*ast.SelectorExpr); ok && len(e.Args) == 0 && !d.hasErrorType(e) {
			return getter.X, getter
		}
	case *ast.BinaryExpr:
		switch {
		case e.Op == token.LAND || e.Op == token.LOR:
			x, kindX := d.testedKind(e.X)
			y, kindY := d.testedKind(e.Y)
			return cmp.Or(x, y), cmp.Or(kindX, kindY)
		case e.Op == token.EQL && d.isConstant(e.Y) && !d.callsBuiltin(e.X, "len"):
			return e.X, e.Y
		case e.Op == token.EQL && d.isConstant(e.X):
			return e.Y, e.X
		case e.Op == token.NEQ && d.Info.Types[e.Y].IsNil():
			if field, ok := e.X.(*ast.SelectorExpr); ok {
				return field.X, field
			}
			return d.testedKind(e.X)
		}
	}
	return nil, nil
}

// isConstant reports whether e is a constant, or the conversion of one, such as []byte("set").
func (s *Source) isConstant(e ast.Expr) bool {
	if call, ok := e.(*ast.CallExpr); ok && s.Info.Types[call.Fun].IsType() {
		e = call.Args[0]
	}
	return s.Info.Types[e].Value != nil
}

func (s *Source) callsBuiltin(n ast.Node, names ...string) bool {
	call, ok := n.(*ast.CallExpr)
	return ok && s.Info.Types[call.Fun].IsBuiltin() && slices.Contains(names, kindName(call.Fun))
}
