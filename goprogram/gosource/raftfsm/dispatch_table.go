package raftfsm

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// A machine may dispatch without a switch: by a table, as in handlers[c.Op](c), or by an interface that each type of
// command implements. This file finds the branches of both. A table is identified by its type, since the table itself
// passes through fields, variables and results.

// handlers returns a branch for each function that the program stores in a table of type t: in a literal, by an
// assignment, or through a function that registers it.
func (s *Source) handlers(t types.Type) (branches []Branch) {
	if t == nil || !holdsHandlers(t) {
		return nil
	}

	tables := s.withSourceTables(t)
	add := func(key, value ast.Expr) {
		name, body := s.handlerIn(value)
		if key != nil && s.isConstant(key) {
			name = kindName(key)
		}
		same := func(b Branch) bool { return b.Body[0] == body[0] }
		if name != "" && len(body) > 0 && !slices.ContainsFunc(branches, same) {
			branches = append(branches, Branch{Name: name, Body: body})
		}
	}

	for n := range gosource.Nodes[ast.Node](s.Files...) {
		switch n := n.(type) {
		case *ast.CompositeLit:
			for i := 0; i < len(n.Elts) && tables.has(s.Info.TypeOf(n)); i++ {
				if pair, ok := n.Elts[i].(*ast.KeyValueExpr); ok {
					add(pair.Key, pair.Value)
				} else {
					add(nil, n.Elts[i])
				}
			}
		case *ast.AssignStmt:
			if slot := s.assignedSlot(n, tables); slot != nil && s.isConstant(slot.Index) {
				add(slot.Index, n.Rhs[0])
			}
		case *ast.CallExpr: // register(kind, handler)
			key := slices.IndexFunc(n.Args, s.isConstant)
			fills := func(callee *ast.FuncDecl) bool { return s.assignsSlot(callee, tables) }
			if key >= 0 && slices.ContainsFunc(s.calleesOf(n), fills) {
				add(n.Args[key], n.Args[len(n.Args)-1])
			}
		}
	}
	return branches
}

// holdsHandlers reports whether the elements of t are functions, or structs with one.
func holdsHandlers(t types.Type) bool {
	table, ok := t.Underlying().(interface{ Elem() types.Type })
	if !ok {
		return false
	}
	elem, isFunction := gotypes.WithoutPointer(table.Elem()), gotypes.Is[*types.Signature]
	return isFunction(elem) || gotypes.IsStruct(elem) && slices.ContainsFunc(gotypes.Parts(elem), isFunction)
}

// tableTypes is a set of the types of tables. Types with the same underlying type count as one.
type tableTypes []types.Type

func (all tableTypes) has(t types.Type) bool {
	return t != nil && slices.ContainsFunc(all, func(table types.Type) bool {
		return types.Identical(table.Underlying(), t.Underlying())
	})
}

// withSourceTables returns t and the tables from which a loop fills it, as when a constructor binds methods.
func (s *Source) withSourceTables(t types.Type) tableTypes {
	tables := tableTypes{t}
	for loop := range gosource.Nodes[*ast.RangeStmt](s.Files...) {
		if s.assignsSlot(loop.Body, tables[:1]) {
			tables = append(tables, s.Info.TypeOf(loop.X))
		}
	}
	return tables
}

// assignedSlot returns the element of one of the tables that n sets, or nil.
func (s *Source) assignedSlot(n *ast.AssignStmt, tables tableTypes) *ast.IndexExpr {
	if slot, ok := n.Lhs[0].(*ast.IndexExpr); ok && tables.has(s.Info.TypeOf(slot.X)) {
		return slot
	}
	return nil
}

// assignsSlot reports whether code sets an element of one of the tables.
func (s *Source) assignsSlot(code ast.Node, tables tableTypes) bool {
	return gosource.First(code, func(n *ast.AssignStmt) bool { return s.assignedSlot(n, tables) != nil }) != nil
}

// handlerIn returns the name and the body of the last function in e, which is the handler in an expression such as
// withLock(applyPut). The name of a literal is "".
func (s *Source) handlerIn(e ast.Expr) (name string, body []ast.Stmt) {
	ast.Inspect(e, func(n ast.Node) bool {
		if literal, ok := n.(*ast.FuncLit); ok {
			name, body = "", literal.Body.List
			return false
		}
		if decl := s.FuncDecl(s.FuncOf(n)); decl != nil {
			name, body = decl.Name.Name, decl.Body.List
		}
		return true
	})

	// A function that only returns the handler runs before any entry, so the branch is the literal that it returns.
	if _, isCall := e.(*ast.CallExpr); isCall && len(body) > 0 {
		if r, ok := body[len(body)-1].(*ast.ReturnStmt); ok && len(r.Results) == 1 {
			if literal, ok := r.Results[0].(*ast.FuncLit); ok {
				body = literal.Body.List
			}
		}
	}
	return name, body
}

// implementations returns the user's methods behind a method of one of the user's interfaces.
func (s *Source) implementations(abstract *types.Func) (methods []*ast.FuncDecl) {
	if owner := gotypes.Receiver(abstract); owner == nil || s.Declaration(owner.Obj()) == nil {
		return nil
	}
	for _, fn := range s.Implementations(abstract) {
		methods = append(methods, s.FuncDecl(fn))
	}
	return methods
}

// implementationBranches returns a branch for each type of command, if commands apply themselves. Such a method gets
// the state as an argument.
func (s *Source) implementationBranches(abstract *types.Func) (branches []Branch) {
	if abstract.Signature().Params().Len() == 0 {
		return nil
	}
	for _, method := range s.implementations(abstract) {
		branches = append(branches, Branch{Name: kindName(method.Recv.List[0].Type), Body: method.Body.List})
	}
	return branches
}
