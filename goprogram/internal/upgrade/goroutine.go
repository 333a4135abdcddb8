package upgrade

import (
	"go/ast"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// checkLibraryGoroutines warns where the user's code starts a library's goroutine that a timer wakes up, as "go
// cache.Start()" does. An upgrade fails once such a goroutine has run, since it cannot see the goroutine's variables.
func (a *Analysis) checkLibraryGoroutines(libraries []*parsedLibrary) {
	declarationOf := func(call *ast.CallExpr) (*parsedLibrary, *ast.FuncDecl) {
		fn := a.Callee(call)
		i := slices.IndexFunc(libraries, func(l *parsedLibrary) bool {
			return fn != nil && fn.Pkg() != nil && l.ImportPath == fn.Pkg().Path()
		})
		if i < 0 {
			return nil, nil
		}
		return libraries[i], libraries[i].function(fn.Name(), fn.Signature().Recv() != nil)
	}
	warn := func(at ast.Node, starter string) {
		if !a.drops(starter) {
			a.warn(at.Pos(), "%s starts a library's goroutine, and upgrades fail once a timer has woken it. "+
				"If it holds no data, write //lockstep:drop %[1]s", starter)
		}
	}

	// //lockstep:drop names the function with the go statement, which is either the user's or the library's.
	for _, user := range a.Functions() {
		if a.IsGenerated(user.Pos()) {
			continue
		}
		for n := range ast.Preorder(user) {
			switch n := n.(type) {
			case *ast.GoStmt:
				if _, started := declarationOf(n.Call); started != nil && usesTimer(started) {
					warn(n, a.functionName(user))
				}
			case *ast.CallExpr:
				if l, called := declarationOf(n); called != nil && called.Recv == nil && l.startsTimedGoroutine(called) {
					warn(n, l.ImportPath+"."+called.Name.Name)
				}
			}
		}
	}
}

// function returns the library's function or method with this name, or nil unless there is exactly one.
func (l *parsedLibrary) function(name string, isMethod bool) (found *ast.FuncDecl) {
	for _, file := range l.files {
		for _, decl := range file.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok || fn.Name.Name != name || (fn.Recv != nil) != isMethod || fn.Body == nil {
				continue
			}
			if found != nil {
				return nil
			}
			found = fn
		}
	}
	return found
}

// startsTimedGoroutine reports whether fn has a go statement outside any condition, whose function uses a timer.
func (l *parsedLibrary) startsTimedGoroutine(fn *ast.FuncDecl) bool {
	return slices.ContainsFunc(fn.Body.List, func(statement ast.Stmt) bool {
		start, ok := statement.(*ast.GoStmt)
		if !ok {
			return false
		}
		name := gosource.NameOf(start.Call.Fun)
		if name == nil {
			return usesTimer(start)
		}
		_, isMethod := start.Call.Fun.(*ast.SelectorExpr)
		started := l.function(name.Name, isMethod)
		return started != nil && usesTimer(started)
	})
}

// usesTimer reports whether code creates a ticker or a timer. It goes by spelling alone, since the bodies of libraries'
// functions are not type-checked.
func usesTimer(code ast.Node) bool {
	for selector := range gosource.Nodes[*ast.SelectorExpr](code) {
		pkg, _ := selector.X.(*ast.Ident)
		isTimer := slices.Contains([]string{"NewTicker", "Tick", "NewTimer"}, selector.Sel.Name)
		if isTimer && pkg != nil && pkg.Name == "time" {
			return true
		}
	}
	return false
}
