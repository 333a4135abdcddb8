package upgrade

import (
	"fmt"
	"go/ast"
	"go/types"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// This file forms the names by which one version of a program finds the variables, functions and types of another.
// Saved states hold these names, so their forms must not change.

// variableName returns the name by which the next version knows v, as PATH.NAME. The program's own package goes by its
// name, since its path differs between versions that lie in different directories.
func (s *Source) variableName(v types.Object) string {
	if v.Pkg() == s.Root.Types {
		return s.Root.Name + "." + v.Name()
	}
	return v.Pkg().Path() + "." + v.Name()
}

// functionName returns the name of a function as //lockstep:drop takes it.
func (s *Source) functionName(decl *ast.FuncDecl) string {
	fn := s.Info.Defs[decl.Name].(*types.Func)
	if receiver := gotypes.Receiver(fn); receiver != nil {
		return s.variableName(receiver.Obj()) + "." + fn.Name()
	}
	return s.variableName(fn)
}

// savedName returns the name of a type as a saved state has it: PATH.NAME, or ".NAME" in the program's own package.
func (s *Source) savedName(pkg *types.Package, name string) string {
	if pkg.Path() == s.Root.ImportPath {
		return "." + name
	}
	return pkg.Path() + "." + name
}

// runtimeName returns the name that package runtime has for a method of a named type.
func runtimeName(method *types.Func) string {
	name := gotypes.Receiver(method).Obj().Name()
	if gotypes.IsPointer(method.Signature().Recv().Type()) {
		name = "(*" + name + ")"
	}
	return symbolPrefix(method.Pkg().Path()) + "." + name + "." + method.Name()
}

// symbolPrefix returns an import path as it stands in the names of linker symbols. It must agree with the compiler's
// objabi.PathToPrefix: for an unknown name, the linker reports no error, but creates a new variable.
func symbolPrefix(path string) string {
	var b strings.Builder
	for i, c := range []byte(path) {
		inLastElement := i > strings.LastIndex(path, "/")
		if c <= ' ' || c == '.' && inLastElement || c == '%' || c == '"' || c >= 0x7f {
			fmt.Fprintf(&b, "%%%02x", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}
