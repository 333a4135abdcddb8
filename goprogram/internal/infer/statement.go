package infer

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// These methods interpret statements for a walk (walk.go). A walk looks for the commands that a method accepts, so that
// valid ones can be generated: which types the input is decoded into, which constants select the kind of command, and
// which fields are read.
//
//   - A binding is an assumption about a part of the input, such as that the field Op is "put".
//   - A value escapes if it reaches code that the walk does not follow. All its fields then count as read.
//   - A tracked value is neither unknown (nil) nor a constant: for example, a part of the input or a closure.
//
// A branch is skipped only if the walk's bindings exclude it, and a loop's body is visited once. The methods' result
// ends is true if control never reaches the next statement.

// block interprets a list of statements, up to the first that ends.
func (w *walk) block(list []ast.Stmt) (ends bool) { return slices.ContainsFunc(list, w.statement) }

func (w *walk) statement(s ast.Stmt) (ends bool) {
	switch s := s.(type) {
	case *ast.BlockStmt:
		return w.block(s.List)
	case *ast.LabeledStmt:
		return w.statement(s.Stmt)
	case *ast.IfStmt:
		return w.ifStatement(s)
	case *ast.SwitchStmt:
		return w.switchStatement(s)
	case *ast.TypeSwitchStmt:
		w.typeSwitch(s)
	case *ast.ReturnStmt:
		w.returnStatement(s)
		return true
	case *ast.BranchStmt:
		return w.branch(s)
	case *ast.AssignStmt:
		w.assignment(s)
	case *ast.DeclStmt:
		w.declaration(s.Decl.(*ast.GenDecl))
	case *ast.ExprStmt:
		w.eval(s.X)
	case *ast.DeferStmt:
		w.frame.deferred = append(w.frame.deferred, s.Call)
	case *ast.GoStmt:
		w.eval(s.Call)
	case *ast.RangeStmt:
		w.rangeStatement(s)
	case *ast.IncDecStmt:
		w.store(s.X, nil)
	case nil:
	default: // for, select, send
		w.visitParts(s)
	}
	return false
}

// visitParts interprets the statements directly within n, and lets the values of its expressions escape.
func (w *walk) visitParts(n ast.Node) {
	ast.Inspect(n, func(part ast.Node) bool {
		switch part := part.(type) {
		case *ast.BlockStmt, *ast.CaseClause, *ast.CommClause: // the end of one branch does not end the others
			return true
		case ast.Stmt:
			if part != n {
				w.statement(part)
			}
		case ast.Expr:
			if part != n {
				w.evalAndEscape(part)
			}
		}
		return part == n
	})
}

// branch interprets break, continue, goto and fallthrough. A goto is not followed, and makes the walk incomplete.
func (w *walk) branch(s *ast.BranchStmt) (ends bool) {
	switch s.Tok {
	case token.BREAK:
		w.frame.breaks++
	case token.GOTO:
		w.incomplete = true
		return false
	case token.FALLTHROUGH:
		return false
	}
	return true
}

func (w *walk) ifStatement(s *ast.IfStmt) (ends bool) {
	w.statement(s.Init)
	switch w.condition(s.Cond) {
	case isTrue:
		return w.statement(s.Body)
	case isFalse:
		return w.statement(s.Else)
	}

	bodyEnds := w.statement(s.Body)
	return w.statement(s.Else) && bodyEnds
}

// switchStatement interprets the clauses that may be chosen. The switch ends only if a clause must be chosen, each such
// clause ends, and none has a break.
func (w *walk) switchStatement(s *ast.SwitchStmt) (ends bool) {
	w.statement(s.Init)
	clauses := s.Body.List
	possible, exhaustive := w.possibleClauses(s)

	breaks := w.frame.breaks
	ends = exhaustive
	for i, clause := range clauses {
		if !possible[i] {
			continue
		}
		body := clause.(*ast.CaseClause).Body
		if clauseEnds := w.block(body); fallsThrough(body) && i+1 < len(clauses) {
			possible[i+1] = true
		} else {
			ends = ends && clauseEnds
		}
	}
	return ends && w.frame.breaks == breaks
}

// possibleClauses reports for each clause whether the bindings allow it to be chosen, and whether some clause must be.
func (w *walk) possibleClauses(s *ast.SwitchStmt) (possible []bool, exhaustive bool) {
	tag := w.eval(s.Tag)
	w.escape(tag)
	possible = make([]bool, len(s.Body.List))
	fallback := -1

	for i, clause := range s.Body.List {
		operands := clause.(*ast.CaseClause).List
		if operands == nil {
			fallback = i
		}

		matches := isFalse
		for _, e := range operands {
			if s.Tag == nil {
				matches = matches.or(w.condition(e))
			} else {
				matches = matches.or(w.compare(tag, w.eval(e), true))
			}
		}
		if possible[i] = matches != isFalse; matches == isTrue {
			return possible, true
		}
	}

	if fallback >= 0 {
		possible[fallback] = true
	}
	return possible, fallback >= 0
}

func fallsThrough(body []ast.Stmt) bool {
	if len(body) == 0 {
		return false
	}
	last, ok := body[len(body)-1].(*ast.BranchStmt)
	return ok && last.Tok == token.FALLTHROUGH
}

func (w *walk) rangeStatement(s *ast.RangeStmt) {
	item := w.element(w.eval(s.X))
	if t := w.Info.TypeOf(s.X); w.initializing && s.Tok == token.DEFINE && isTable(t) {
		if entries := w.tables[tableKey(t)]; entries != nil {
			w.rangeOverTable(s, slices.Clone(entries))
			return
		}
	}

	if s.Tok == token.DEFINE {
		w.define(s.Value, item)
	} else if s.Value != nil {
		w.store(s.Value, item)
	}
	w.statement(s.Body)
}

// rangeOverTable interprets a loop once for each entry of a table. A constructor often binds registered handlers to the
// new state in this way, and puts the closures into a second table.
func (w *walk) rangeOverTable(s *ast.RangeStmt, entries []tableEntry) {
	outer := w.frame
	for _, e := range entries {
		// Each closure captures the variables of its own iteration.
		w.frame = newFrame(outer)
		w.define(s.Key, e.key)
		w.define(s.Value, e.value)
		w.statement(s.Body)
		outer.returned = append(outer.returned, w.frame.returned...)
	}
	w.frame = outer
}

// returnStatement adds the operands of a return to the frame.
func (w *walk) returnStatement(s *ast.ReturnStmt) {
	results := make(tuple, len(s.Results))

	// Variables are read last, as compilers do: "return c, json.Unmarshal(data, &c)" returns the decoded value.
	for _, variables := range []bool{false, true} {
		for i, e := range s.Results {
			if _, isVariable := e.(*ast.Ident); isVariable == variables {
				results[i] = w.eval(e)
			}
		}
	}

	switch {
	case len(results) == 0:
		for _, c := range w.frame.results {
			results = append(results, c.value)
		}
	case len(results) == 1:
		results = asTuple(results[0])
	}
	w.frame.returned = append(w.frame.returned, results)
}

// evalAll returns n values for a list of expressions, or for a single one that has several results.
func (w *walk) evalAll(list []ast.Expr, n int) tuple {
	values := make(tuple, max(n, len(list)))
	for i, e := range list {
		values[i] = w.eval(e)
	}
	if len(list) == 1 {
		if several, ok := values[0].(tuple); ok {
			values[0] = nil
			copy(values, several)
		}
	}
	return values
}

func (w *walk) declaration(decl *ast.GenDecl) {
	if decl.Tok != token.VAR {
		return
	}
	for _, spec := range decl.Specs {
		spec := spec.(*ast.ValueSpec)
		values := w.evalAll(spec.Values, len(spec.Names))
		for i, name := range spec.Names {
			w.define(name, values[i])
		}
	}
}

func (w *walk) assignment(s *ast.AssignStmt) {
	values := w.evalAll(s.Rhs, len(s.Lhs))
	mask, isMask := values[0].(constant)
	isMask = isMask && (s.Tok == token.AND_ASSIGN || s.Tok == token.AND_NOT_ASSIGN)

	for i, target := range s.Lhs {
		switch {
		case s.Tok == token.DEFINE:
			w.define(target, values[i])
		case s.Tok == token.ASSIGN:
			w.store(target, values[i])
		case isMask:
			// In "kind := data[0]; kind &= 0x7f", the mask only clears a flag. The variable keeps its value in the
			// walk, so that a later switch on it still selects the kind of command.
			noteFlags(w.eval(target), mask, s.Tok == token.AND_ASSIGN)
		default:
			w.escape(values[i])
			w.store(target, nil)
		}
	}
}

// define handles the left side of a declaration, which may also name an existing variable.
func (w *walk) define(target ast.Expr, v value) {
	name, ok := target.(*ast.Ident)
	switch {
	case !ok || name.Name == "_":
	case w.Info.Defs[name] == nil:
		w.store(name, v)
	default:
		o := w.Info.Defs[name]
		w.frame.variables[o] = &cell{typ: w.frame.concrete(o.Type()), value: v}
	}
}

// store interprets an assignment of v. A walk cannot tell whether it happens, or which earlier statements of a loop
// follow it, so both the old and the new value escape.
func (w *walk) store(target ast.Expr, v value) {
	// An assignment such as handlers[opPut] = f registers a handler.
	if index, ok := ast.Unparen(target).(*ast.IndexExpr); ok && isTable(w.Info.TypeOf(index.X)) {
		if key, ok := w.eval(index.Index).(constant); ok {
			w.addEntry(w.Info.TypeOf(index.X), tableEntry{key, v})
			return
		}
	}
	w.escape(v)

	var variable *cell
	switch target := ast.Unparen(target).(type) {
	case *ast.Ident:
		variable = w.frame.lookup(w.Info.Uses[target])
	case *ast.StarExpr:
		pointer := w.eval(target.X)
		variable, _ = pointer.(*cell)
		w.escape(pointer)
	default:
		w.evalAndEscape(target)
		if isTracked(v) {
			variable = w.untrackedCell(target)
		}
	}
	if variable == nil {
		return
	}

	// The assignment may not happen, so the variable cannot be taken for this constant.
	if _, isConstant := v.(constant); isConstant {
		v = nil
	}
	w.escape(variable.value)
	variable.value = v
}

// isTable reports whether t may be a table of handlers: a map or a list whose elements are functions, interfaces with
// methods, or structs with such a field.
func isTable(t types.Type) bool {
	if t == nil {
		return false
	}
	elem := elemOf(t)
	if m, ok := t.Underlying().(*types.Map); ok {
		elem = m.Elem()
	}
	if elem == nil {
		return false
	}

	isCallable := func(t types.Type) bool {
		methods, isInterface := t.Underlying().(*types.Interface)
		return gotypes.Is[*types.Signature](t) || isInterface && methods.NumMethods() > 0
	}
	return isCallable(elem) || slices.ContainsFunc(gotypes.Fields(pointee(elem)), func(f *types.Var) bool {
		return !f.Embedded() && isCallable(f.Type()) && !isOneof(f.Type())
	})
}

func tableKey(t types.Type) string { return t.Underlying().String() }

// addEntry registers a handler for all tables of the given type. It replaces an entry with the same key.
func (w *walk) addEntry(table types.Type, e tableEntry) {
	// An unknown handler in the place of a known one mostly wraps it.
	key := tableKey(table)
	sameKey := func(old tableEntry) bool { return old.key.equals(e.key) }
	if e.value == nil && slices.ContainsFunc(w.tables[key], sameKey) {
		return
	}
	w.tables[key] = append(slices.DeleteFunc(w.tables[key], sameKey), e)

	// A handler that the method itself registers may be a closure that has captured the input. Letting it escape
	// interprets its body, so the fields that it uses count as read. But it may belong to another kind of command and
	// never run, so speculative keeps the types that it decodes out of this kind's form.
	if !w.initializing {
		defer func(was bool) { w.speculative = was }(w.speculative)
		w.speculative = true
		w.escape(e.value)
	}
}

// lookUp returns the handler in a table that a binding of key selects, or nil. Without a binding, it records that key
// is compared with each constant of the table.
func (w *walk) lookUp(table types.Type, key value) (found value) {
	w.escape(key)
	for _, e := range w.tables[tableKey(table)] {
		if w.compare(key, e.key, true) == isTrue {
			found = e.value
		}
	}
	return found
}
