package gopackage

import (
	"go/ast"
	"go/types"
	"strings"
)

// documentedFields maps the comments above and behind the fields of a file's structs to those fields, as TYPE.FIELD.
// TYPE is empty for a struct without a name.
func documentedFields(file *ast.File) map[*ast.CommentGroup][]string {
	fields, typeNames := map[*ast.CommentGroup][]string{}, map[ast.Expr]string{}
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.TypeSpec:
			if !n.Assign.IsValid() {
				typeNames[n.Type] = n.Name.Name
			}
		case *ast.StructType:
			for _, f := range n.Fields.List {
				for _, name := range fieldNames(f) {
					fields[f.Doc] = append(fields[f.Doc], typeNames[n]+"."+name)
					fields[f.Comment] = append(fields[f.Comment], typeNames[n]+"."+name)
				}
			}
		}
	}
	return fields
}

// fieldNames returns the names that f declares. An embedded field has that of its type.
func fieldNames(f *ast.Field) (names []string) {
	for _, id := range f.Names {
		names = append(names, id.Name)
	}
	if names != nil {
		return names
	}
	name, _, _ := strings.Cut(types.ExprString(f.Type), "[")
	return []string{name[strings.LastIndexAny(name, "*.")+1:]}
}
