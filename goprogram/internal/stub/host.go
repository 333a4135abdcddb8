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

// The declarations that wasip1 lacks are usually in files that only the host compiles, such as mmap_unix.go. This file
// adds a stub of each such file: its types and constants, and its functions with bodies that trap.

// hostPrefix begins the names of the stubs.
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
		file.Decls = slices.DeleteFunc(file.Decls, func(decl ast.Decl) bool { return !c.stubHostDecl(decl) })

		var out bytes.Buffer
		if err := printer.Fprint(&out, fset, file); err != nil {
			return err
		}

		// A name that ends like _linux.go would be a build constraint too.
		c.sources[hostPrefix+strings.ReplaceAll(strings.TrimSuffix(name, ".go"), ".", "_")+"_stub.go"] = out.Bytes()
	}
	return nil
}

// stubHostDecl changes a declaration of a host file into its stub, and reports whether the package needs the stub.
func (c *completion) stubHostDecl(decl ast.Decl) bool {
	if fn, ok := decl.(*ast.FuncDecl); ok {
		// The printer writes an identifier's name as it is, so one identifier can hold the whole statement.
		call := ast.NewIdent("panic(" + trap(c.funcName(fn)) + ")")
		results := fn.Type.Results
		if isTerminalCheck(fn.Name.Name) && fn.Recv == nil && results.NumFields() == 1 &&
			types.ExprString(results.List[0].Type) == "bool" {
			call.Name = "return false"
		}
		fn.Body = &ast.BlockStmt{List: []ast.Stmt{&ast.ExprStmt{X: call}}}
		return !c.hasFunc(fn)
	}

	// Variables are dropped, since one may get its value from code that does not run on wasip1. CheckOmitted has found
	// no effect in that code.
	group := decl.(*ast.GenDecl)
	group.Specs = slices.DeleteFunc(group.Specs, func(spec ast.Spec) bool {
		return group.Tok == token.VAR || !c.stubHostSpec(spec)
	})
	return len(group.Specs) > 0
}

// stubHostSpec reports whether the stub keeps spec: an import that exists on wasip1, a type that wasip1 lacks, or any
// constant. It renames a constant that wasip1 declares too to _.
func (c *completion) stubHostSpec(spec ast.Spec) bool {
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

// hasFunc reports whether the files for wasip1 declare the function or method fn. An init function counts as declared,
// since it must get no stub.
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
