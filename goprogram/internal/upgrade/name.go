package upgrade

import (
	"fmt"
	"go/ast"
	"go/types"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// variableName returns the name by which the next version knows v. The path of the program's own package differs
// between versions that lie in different directories.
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

// savedName returns a name in the form of state.Enum.Type.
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

// symbolPrefix returns an import path as it stands in the names of symbols. The linker creates a variable for a name
// that it does not know, so this must agree with the compiler's objabi.PathToPrefix.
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
