package goclient

import (
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// declaredNames has the names that some files of one package declare.
type declaredNames struct {
	topLevel names
	members  names // the fields and methods of Client
	imports  names // no other file may declare these at the top level
}

func newDeclaredNames() declaredNames {
	return declaredNames{topLevel: names{}, members: names{}, imports: names{}}
}

func (d declaredNames) addFile(file *ast.File) {
	for _, decl := range file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			if decl.Recv == nil {
				d.topLevel[decl.Name.Name] = true
			} else if len(decl.Recv.List) == 1 && isClient(decl.Recv.List[0].Type) {
				d.members[decl.Name.Name] = true
			}
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				d.addSpec(spec)
			}
		}
	}
}

func isClient(receiver ast.Expr) bool {
	if pointer, ok := receiver.(*ast.StarExpr); ok {
		receiver = pointer.X
	}
	name, ok := receiver.(*ast.Ident)
	return ok && name.Name == "Client"
}

func (d declaredNames) addSpec(spec ast.Spec) {
	switch spec := spec.(type) {
	case *ast.ValueSpec:
		for _, name := range spec.Names {
			d.topLevel[name.Name] = true
		}
	case *ast.TypeSpec:
		d.topLevel[spec.Name.Name] = true
		if client, ok := spec.Type.(*ast.StructType); ok && spec.Name.Name == "Client" {
			for _, field := range client.Fields.List {
				for _, name := range field.Names {
					d.members[name.Name] = true
				}
			}
		}
	case *ast.ImportSpec:
		d.addImport(spec)
	}
}

var majorVersion = regexp.MustCompile(`/v\d+$`)

// addImport adds the name of an import. Unless the file states it, each word of the path's last element may be it.
func (d declaredNames) addImport(spec *ast.ImportSpec) {
	if spec.Name != nil {
		d.imports[spec.Name.Name] = true
		return
	}
	importPath, _ := strconv.Unquote(spec.Path.Value) // a path with a syntax error has no name
	last := path.Base(majorVersion.ReplaceAllString(importPath, ""))
	for word := range strings.FieldsFuncSeq(last, func(r rune) bool { return r == '-' || r == '.' }) {
		if token.IsIdentifier(word) {
			d.imports[word] = true
		}
	}
}
