package gopackage

import (
	"go/ast"
	"go/types"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/gopackage/metadata"
)

// documentedFields maps the comments above and behind the fields of a file's structs to those fields. pkg is the import
// path of the file's package.
func documentedFields(pkg string, file *ast.File) map[*ast.CommentGroup][]metadata.Field {
	fields, typeNames := map[*ast.CommentGroup][]metadata.Field{}, map[ast.Expr]string{}
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.TypeSpec:
			if !n.Assign.IsValid() {
				typeNames[n.Type] = n.Name.Name
			}

		case *ast.StructType:
			var all []string
			for _, f := range n.Fields.List {
				all = append(all, fieldNames(f)...)
			}
			for _, f := range n.Fields.List {
				for _, name := range fieldNames(f) {
					field := metadata.Field{Package: pkg, Type: typeNames[n], Name: name, Struct: all}
					fields[f.Doc] = append(fields[f.Doc], field)
					fields[f.Comment] = append(fields[f.Comment], field)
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
