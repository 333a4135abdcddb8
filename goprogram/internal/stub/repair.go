package stub

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// repair removes the code that has the type error e, and reports whether it could. It removes the smallest part that it
// can: the rest of a block, an import, a constant or variable, or a whole declaration. The removal may cause further
// errors, which the next pass repairs.
func (c *completion) repair(e types.Error) bool {
	path := c.enclosing(e.Pos)
	if len(path) < 2 {
		return false
	}
	if use := undefinedName(e, path); use != nil && isTerminalCheck(missingName(e)) {
		c.replace(use.Pos(), use.End(), "(func(...interface{}) bool { return false })")
		return true
	}
	name := c.trapSubject(e, path)

	// The innermost block, import or top-level value around the error is repaired.
	for i, n := range slices.Backward(path) {
		if rest := statementsFrom(n, e.Pos); rest != nil {
			c.replaceWithTrap(rest, name)
			return true
		}

		switch n := n.(type) {
		case *ast.ImportSpec:
			// An import whose uses were removed becomes blank, so that its package is still initialized.
			c.replace(n.Pos(), n.End(), "_ "+n.Path.Value)
			return unusedError.MatchString(e.Msg)
		case *ast.ValueSpec:
			if i == 2 { // below the file and its declaration
				c.removeValue(path[1].(*ast.GenDecl), n, name)
				return true
			}
		}
	}

	// No value has an undefined type, so nothing can call its methods.
	if fn, ok := path[1].(*ast.FuncDecl); ok && slices.Contains(path, ast.Node(fn.Recv)) && missingName(e) != "" {
		return c.removeDeclaration(path)
	}

	// The error is in a type or a signature. An empty struct can stand for a missing type, but not for an array's
	// length.
	if use := undefinedName(e, path); use != nil && !isArrayLength(use, path) {
		c.replace(use.Pos(), use.End(), missingType)
		return true
	}
	return c.isHostFile(e.Pos) && c.removeDeclaration(path)
}

// isTerminalCheck reports whether name, which may be qualified, is a function by which a logger decides whether to use
// colors. Such a function need not trap, since the answer is known: a replica has no terminal.
func isTerminalCheck(name string) bool {
	name = name[strings.LastIndex(name, ".")+1:]
	return strings.EqualFold(name, "IsTerminal") || name == "IsCygwinTerminal"
}

// enclosing returns the nodes that contain pos, beginning with its file.
func (c *completion) enclosing(pos token.Pos) (path []ast.Node) {
	file := c.fset.File(pos)
	if file == nil {
		return nil
	}
	ast.Inspect(c.files[file.Name()], func(n ast.Node) bool {
		contains := n != nil && n.Pos() <= pos && pos < n.End()
		if signature, ok := n.(*ast.FuncType); ok && contains {
			// A declaration's signature spans the receiver and the name, which are its siblings.
			contains = pos == signature.Pos() || pos >= cmp.Or(signature.TypeParams, signature.Params).Pos()
		}
		if contains {
			path = append(path, n)
		}
		return contains
	})
	return path
}

// trapSubject returns the words by which a trap in the place of the error e names what is missing, such as
// "syscall.Flock in example.com/db.Open".
func (c *completion) trapSubject(e types.Error, path []ast.Node) string {
	place := c.Path
	if fn, ok := path[1].(*ast.FuncDecl); ok {
		place = c.funcName(fn)
	}
	if name := missingName(e); name != "" {
		return name + " in " + place
	}
	return "a part of " + place
}

// statementsFrom returns the statements of n from the one that contains pos, or nil if n has no such list.
func statementsFrom(n ast.Node, pos token.Pos) []ast.Stmt {
	var list []ast.Stmt
	switch n := n.(type) {
	case *ast.BlockStmt:
		list = n.List
	case *ast.CaseClause:
		list = n.Body
	case *ast.CommClause:
		list = n.Body
	}

	i := slices.IndexFunc(list, func(s ast.Stmt) bool { return s.Pos() <= pos && pos < s.End() })
	if i < 0 {
		return nil
	}
	switch list[i].(type) {
	case *ast.CaseClause, *ast.CommClause: // only the whole statement can trap
		return nil
	}
	return list[i:]
}

// replaceWithTrap replaces the last statements of a block with a trap that reports name. It keeps a use of each earlier
// local variable that they have used, which the compiler would otherwise refuse as unused.
func (c *completion) replaceWithTrap(statements []ast.Stmt, name string) {
	start, end := statements[0].Pos(), statements[len(statements)-1].End()
	var uses []string
	for _, s := range statements {
		for n := range ast.Preorder(s) {
			id, _ := n.(*ast.Ident)
			v, _ := c.info.Uses[id].(*types.Var)
			isLocal := v != nil && v.Pkg() == c.types && v.Parent() != nil && v.Parent() != c.types.Scope()
			if isLocal && v.Pos() < start && !slices.Contains(uses, "_ = "+v.Name()) {
				uses = append(uses, "_ = "+v.Name())
			}
		}
	}

	c.replace(start, end, strings.Join(append(uses, "panic("+trap(name)+")"), "; "))
}

// removeValue removes the constants or variables of spec, so that the statements that use them get errors in turn.
func (c *completion) removeValue(group *ast.GenDecl, spec *ast.ValueSpec, name string) {
	// Dropping an initializer with an effect would change the program silently, so the initialization traps instead.
	if group.Tok == token.VAR && slices.ContainsFunc(spec.Values, c.mayHaveEffect) {
		c.replace(spec.Pos(), spec.End(), "_ = "+trap(name))
		return
	}
	c.replace(spec.Pos(), spec.End(), "_ = 0")

	// A constant without an expression repeats the one before, and must not become 0.
	for _, next := range group.Specs[slices.Index(group.Specs, ast.Spec(spec))+1:] {
		if group.Tok != token.CONST || next.(*ast.ValueSpec).Values != nil {
			break
		}
		c.replace(next.Pos(), next.End(), "_ = 0")
	}
}

// mayHaveEffect reports whether evaluating e calls a function outside the standard library.
func (c *completion) mayHaveEffect(e ast.Expr) (found bool) {
	ast.Inspect(e, func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok {
			switch callee := c.info.Uses[gosource.NameOf(call.Fun)].(type) {
			case *types.Func:
				found = found || (callee.Pkg() != nil && !c.IsStandard(callee.Pkg().Path()))
			case *types.Var:
				found = true
			case nil: // a name that is missing, or an expression
				found = found || (!c.info.Types[call.Fun].IsType() && !c.isStandardName(call.Fun))
			}
		}
		_, isLiteral := n.(*ast.FuncLit)
		return !isLiteral
	})
	return found
}

// isStandardName reports whether e is a name that is qualified by a package of the standard library.
func (c *completion) isStandardName(e ast.Expr) bool {
	selector, ok := e.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	qualifier, _ := selector.X.(*ast.Ident)
	imported, ok := c.info.Uses[qualifier].(*types.PkgName)
	return ok && c.IsStandard(imported.Imported().Path())
}

// undefinedName returns the name that e reports as undefined, with its package if it has one, or nil.
func undefinedName(e types.Error, path []ast.Node) ast.Node {
	if !strings.HasPrefix(e.Msg, "undefined: ") {
		return nil
	}
	if selector, ok := path[len(path)-2].(*ast.SelectorExpr); ok {
		return selector
	}
	return path[len(path)-1]
}

// isArrayLength reports whether use lies in the length of an array type on path.
func isArrayLength(use ast.Node, path []ast.Node) bool {
	return slices.ContainsFunc(path, func(n ast.Node) bool {
		array, ok := n.(*ast.ArrayType)
		return ok && array.Len != nil && use.End() <= array.Len.End()
	})
}

// removeDeclaration removes the function or type at path, and reports whether it is one.
func (c *completion) removeDeclaration(path []ast.Node) bool {
	if fn, ok := path[1].(*ast.FuncDecl); ok {
		if fn.Doc != nil { // its directives would apply to the next function
			c.replace(fn.Doc.Pos(), fn.Doc.End(), "")
		}
		c.replace(fn.Pos(), fn.End(), "")
		return true
	}
	if len(path) < 3 {
		return false
	}
	c.replace(path[2].Pos(), path[2].End(), "_ struct{}")
	return true
}
