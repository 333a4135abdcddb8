package goclient

import "go/ast"

// declaredNames has the names that the user's files in a client's package declare.
type declaredNames struct {
	topLevel names
	members  names // the methods of Client
}

func newDeclaredNames() declaredNames {
	return declaredNames{topLevel: names{}, members: names{}}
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
	}
}
