package stub

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// The files that only the host compiles are never initialized on wasip1. This file checks that the program loses
// nothing by that: they must have no init function, and no variable initializer with an effect.

// pureCalls are the functions and types whose call changes nothing that other code can read.
var pureCalls = strings.Fields(`cap complex imag len make max min new real
	errors.New fmt.Errorf fmt.Sprintf os.FileMode os.Getenv os.Getpagesize os.Getpid reflect.TypeOf regexp.MustCompile
	path.Base path.Clean path.Dir path.Join path/filepath.Base path/filepath.Clean path/filepath.Dir path/filepath.Join
	os.TempDir runtime.NumCPU strings.Fields strings.Join strings.Repeat strings.Split
	syscall.Errno syscall.Getpagesize syscall.Signal time.Duration
	unsafe.Alignof unsafe.Offsetof unsafe.Pointer unsafe.Sizeof`)

// CheckOmitted returns an error if the initialization of the omitted files may affect other code. kept has the other
// files of their package. The check has no types, so it assumes that any call which it does not know has an effect.
func CheckOmitted(omitted, kept map[string][]byte) error {
	sources := map[string][]byte{}
	maps.Copy(sources, kept)
	maps.Copy(sources, omitted)

	fset := token.NewFileSet()
	files := map[string]*ast.File{}
	declared := declarations{}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		file, err := parser.ParseFile(fset, name, sources[name], parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files[name] = file
		declared.add(file)
	}

	for _, name := range slices.Sorted(maps.Keys(omitted)) {
		if pos, cause := declared.firstEffect(files[name]); cause != "" {
			return fmt.Errorf("%s:%d has %s", name, fset.Position(pos).Line, cause)
		}
	}
	return nil
}

// declarations maps the names in a package's scope to whether they are types. The call of a type is a conversion, which
// has no effect.
type declarations map[string]bool

// add adds the top-level names of file.
func (d declarations) add(file *ast.File) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.File, *ast.GenDecl:
			return true
		case *ast.FuncDecl:
			if n.Recv == nil {
				d[n.Name.Name] = false
			}
		case *ast.ValueSpec:
			for _, name := range n.Names {
				d[name.Name] = false
			}
		case *ast.TypeSpec:
			// If a name is a type on one platform and something else on the other, it must not count as a type.
			isType, seen := d[n.Name.Name]
			d[n.Name.Name] = isType || !seen
		}
		return false
	})
}

// firstEffect describes the first code in file that runs at initialization and may have an effect, or returns "".
func (d declarations) firstEffect(file *ast.File) (pos token.Pos, cause string) {
	ast.Inspect(file, func(n ast.Node) bool {
		if cause != "" {
			return false
		}

		switch n := n.(type) {
		case *ast.FuncDecl:
			isInit := n.Recv == nil && n.Name.Name == "init"
			if isInit && n.Body != nil && len(n.Body.List) > 0 {
				pos, cause = n.Pos(), "an init function"
			}
			return false
		case *ast.FuncLit: // its body runs only if it is called
			return false
		case *ast.GenDecl:
			return n.Tok == token.VAR
		case *ast.UnaryExpr:
			if n.Op == token.ARROW {
				pos, cause = n.Pos(), "a variable initializer that receives from a channel"
			}
		case *ast.CallExpr:
			if !d.isPure(file, n.Fun) {
				pos, cause = n.Pos(), "a variable initializer that calls "+types.ExprString(n.Fun)
			}
		}
		return true
	})
	return pos, cause
}

// isPure reports whether callee is a type or one of pureCalls.
func (d declarations) isPure(file *ast.File, callee ast.Expr) bool {
	switch callee := ast.Unparen(callee).(type) {
	case *ast.ArrayType, *ast.ChanType, *ast.FuncType, *ast.InterfaceType, *ast.MapType, *ast.StructType:
		return true
	case *ast.StarExpr:
		return d.isPure(file, callee.X)
	case *ast.Ident:
		if isType, found := d[callee.Name]; found {
			return isType
		}
		_, isType := types.Universe.Lookup(callee.Name).(*types.TypeName)
		return isType || slices.Contains(pureCalls, callee.Name)
	case *ast.SelectorExpr:
		qualifier, ok := callee.X.(*ast.Ident)
		return ok && slices.Contains(pureCalls, importedAs(file, qualifier.Name)+"."+callee.Sel.Name)
	}
	return false
}

// importedAs returns the path of the package that file imports under name, or "".
func importedAs(file *ast.File, name string) string {
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value) // it has been parsed
		local := path.Base(imported)
		if spec.Name != nil {
			local = spec.Name.Name
		}
		if local == name {
			return imported
		}
	}
	return ""
}
