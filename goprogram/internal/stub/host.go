package stub

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"go/types"
	"slices"
	"strconv"
	"strings"
)

// hostPrefix begins the names of the files that stand for the host's.
const hostPrefix = "lockstep_host_"

func (c *completion) isHostFile(pos token.Pos) bool {
	return strings.HasPrefix(c.fset.File(pos).Name(), hostPrefix)
}

// addHostFiles adds the declarations that only the host has, with functions that trap.
func (c *completion) addHostFiles() error {
	for name, text := range c.HostFiles {
		// Without its comments, the file has no build constraints and no directives.
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, name, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		file.Decls = slices.DeleteFunc(file.Decls, func(decl ast.Decl) bool { return !c.adopt(decl) })

		var out bytes.Buffer
		if err := printer.Fprint(&out, fset, file); err != nil {
			return err
		}
		// An ending such as _linux.go would be a constraint too.
		c.sources[hostPrefix+strings.ReplaceAll(strings.TrimSuffix(name, ".go"), ".", "_")+"_stub.go"] = out.Bytes()
	}
	return nil
}

// adopt changes a declaration of the host into its stand-in, and reports whether the package needs that.
func (c *completion) adopt(decl ast.Decl) bool {
	if fn, ok := decl.(*ast.FuncDecl); ok {
		call := ast.NewIdent("panic(" + trap(c.funcName(fn)) + ")")
		results := fn.Type.Results
		if isTerminalCheck(fn.Name.Name) && fn.Recv == nil && results.NumFields() == 1 &&
			types.ExprString(results.List[0].Type) == "bool" {
			call.Name = "return false"
		}
		fn.Body = &ast.BlockStmt{List: []ast.Stmt{&ast.ExprStmt{X: call}}}
		return !c.hasFunc(fn)
	}

	// A variable may get its value from code that does not run here. CheckOmitted has found no effect in that code.
	group := decl.(*ast.GenDecl)
	group.Specs = slices.DeleteFunc(group.Specs, func(spec ast.Spec) bool {
		return group.Tok == token.VAR || !c.adoptSpec(spec)
	})
	return len(group.Specs) > 0
}

func (c *completion) adoptSpec(spec ast.Spec) bool {
	switch spec := spec.(type) {
	case *ast.ImportSpec:
		path, _ := strconv.Unquote(spec.Path.Value) // it has been parsed
		_, err := c.Importer.Import(path)
		return err == nil
	case *ast.TypeSpec:
		return c.types.Scope().Lookup(spec.Name.Name) == nil
	case *ast.ValueSpec: // a constant keeps its place, since iota counts it
		for _, name := range spec.Names {
			if c.types.Scope().Lookup(name.Name) != nil {
				name.Name = "_"
			}
		}
	}
	return true
}

// hasFunc reports whether the files for wasip1 declare the function or method fn, or do without it.
func (c *completion) hasFunc(fn *ast.FuncDecl) bool {
	name := fn.Name.Name
	if fn.Recv == nil {
		return name == "init" || c.types.Scope().Lookup(name) != nil
	}

	receiver := c.types.Scope().Lookup(receiverName(fn))
	if receiver == nil {
		return false
	}
	// A method of the host hides a promoted one, which would behave differently.
	found, path, _ := types.LookupFieldOrMethod(receiver.Type(), true, c.types, name)
	return found != nil && len(path) == 1
}
