package upgrade

import (
	"go/ast"
	"go/token"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// A library may initialize a variable differently in each instance: from the order of a map, the time or randomness. An
// upgrade would refuse that, and even the order of a map can matter, as when it assigns IDs. But no value matters to a
// program that never reads it. This file finds the variables that the program may read, so that the others can be
// listed in state.Config.Unread.

// readNames has the names of the functions and variables of libraries that a program may call or read. It goes by
// spelling, since the bodies of libraries' functions are not type-checked, and so errs towards too many names.
type readNames struct {
	// read has the names that reachable code mentions, other than as the target of an assignment.
	read map[nameKey]bool
	// unreached has the bodies of the libraries' functions that no reachable code has named so far.
	unreached map[nameKey][]packageCode
	// queue has the reachable code. It grows while it is followed.
	queue []packageCode
}

// nameKey identifies a name without types. path is that of the name's package, or "" for an exported name, which any
// package may mention.
type nameKey struct{ path, name string }

func nameKeyOf(path, name string) nameKey {
	if token.IsExported(name) {
		return nameKey{name: name}
	}
	return nameKey{path: path, name: name}
}

// packageCode is syntax in the package with an import path.
type packageCode struct {
	path string
	node ast.Node
}

// findReadNames follows the names that are reachable from all of the user's code, and from the initializers and methods
// of libraries.
func findReadNames(users []*gosource.Checked, libraries []*parsedLibrary) *readNames {
	r := &readNames{read: map[nameKey]bool{}, unreached: map[nameKey][]packageCode{}}
	for _, user := range users {
		for _, file := range user.Files {
			r.queue = append(r.queue, packageCode{user.ImportPath, file})
		}
	}
	for _, l := range libraries {
		for _, file := range l.files {
			r.addLibraryFile(l.ImportPath, file)
		}
	}

	for i := 0; i < len(r.queue); i++ {
		r.follow(r.queue[i])
	}
	return r
}

func (r *readNames) has(v *types.Var) bool { return r.read[nameKeyOf(v.Pkg().Path(), v.Name())] }

// addLibraryFile queues the code in a library's file that always counts as reachable, and notes its other functions.
func (r *readNames) addLibraryFile(path string, file *ast.File) {
	for _, spec := range variableSpecs(file) {
		for _, value := range spec.Values {
			r.queue = append(r.queue, packageCode{path, value})
		}
	}

	for _, decl := range file.Decls {
		switch fn, ok := decl.(*ast.FuncDecl); {
		case !ok || fn.Body == nil:
		case fn.Recv != nil || fn.Name.Name == "init": // the standard library may call a method through an interface
			r.queue = append(r.queue, packageCode{path, fn.Body})
		default:
			name := nameKeyOf(path, fn.Name.Name)
			r.unreached[name] = append(r.unreached[name], packageCode{path, fn.Body})
		}
	}
}

// follow notes the names that code uses other than by assigning to them, and queues their functions.
func (r *readNames) follow(code packageCode) {
	assigned := map[ast.Expr]bool{}
	for n := range ast.Preorder(code.node) {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, target := range n.Lhs {
				assigned[target] = n.Tok == token.ASSIGN
			}
		case *ast.Ident:
			if name := nameKeyOf(code.path, n.Name); !assigned[n] && !r.read[name] {
				r.read[name] = true
				r.queue = append(r.queue, r.unreached[name]...)
				delete(r.unreached, name)
			}
		}
	}
}
