package borrow

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// borrowedName returns the name of the file in the result. The compiler's errors show it.
func (f *file) borrowedName() string {
	switch {
	case f.isOlder:
		return f.Name
	case f.isTest():
		return "borrowed_" + f.Name
	}
	return "borrowed_" + f.Name + "_test.go"
}

// render returns the text of f with only its kept declarations, or nil if nothing is left. The declarations stay on
// their original lines if the header leaves room for that, so that the compiler's errors point into the user's file.
// root is the borrowed function.
func (f *file) render(r Request, root *declaration) []byte {
	out := &writer{file: f}
	if r.Language != "" && !f.isOlder {
		fmt.Fprintf(out, "//go:build %s\n", r.Language)
	}
	out.WriteString("package " + r.Older.Package)
	if f.isExternal {
		out.WriteString("_test")
	}
	header := out.Len()

	// A function without a parameter gets a testing.TB. The import is on the line of the package clause, which shifts
	// no line.
	function, _ := root.node.(*ast.FuncDecl)
	lacksParameter := root.file == f && function != nil && function.Type.Params.NumFields() == 0
	if lacksParameter {
		out.WriteString(`; import lockstep_testing "testing"`)
	}

	// A newer helper file keeps its blank imports even if none of its declarations is kept.
	kept := slices.DeleteFunc(slices.Clone(f.declarations), func(d *declaration) bool { return !d.isKept })
	if len(kept) > 0 || (f.IsHelper && !f.isOlder) {
		out.writeImports(kept)
	}
	for _, d := range kept {
		text := out.source(d.node)
		if d == root && lacksParameter {
			text = strings.Replace(text, "(", "(lockstep_testing.TB", 1)
		}
		out.writeDeclaration(d, text)
	}

	if out.Len() == header {
		return nil
	}
	return append(out.Bytes(), '\n')
}

// writer collects the output for one file.
type writer struct {
	bytes.Buffer
	*file
}

// source returns the original text of n.
func (w *writer) source(n ast.Node) string {
	return string(w.Text[w.offset(n.Pos()):w.offset(n.End())])
}

// writeAt writes text on the line that pos has in the original file. If the output has reached that line already, it
// uses the next line.
func (w *writer) writeAt(pos token.Pos, text string) {
	missing := bytes.Count(w.Text[:w.offset(pos)], []byte("\n")) - bytes.Count(w.Bytes(), []byte("\n"))
	w.WriteString(strings.Repeat("\n", max(missing, 1)) + text)
}

// writeImports writes the imports that the declarations use, with their paths in the older version. A helper file also
// keeps its blank imports, which may register a driver.
func (w *writer) writeImports(kept []*declaration) {
	isUsed := map[string]bool{"_": true,
		".": slices.ContainsFunc(kept, func(d *declaration) bool { return d.mayUseDotImport })}
	for _, d := range kept {
		for selector := range gosource.Nodes[*ast.SelectorExpr](d.node) {
			if id, ok := selector.X.(*ast.Ident); ok && !w.isLocal(id) {
				isUsed[id.Name] = true
			}
		}
	}

	for _, spec := range w.syntax.Imports {
		path, _ := strconv.Unquote(spec.Path.Value) // the parser has accepted it
		name, path := w.version.Import(path)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		if isUsed[name] && (w.IsHelper || name != "_") {
			w.writeAt(spec.Pos(), fmt.Sprintf("import %s %q", name, path))
		}
	}
}

// writeDeclaration writes the text of d with its comment, which may have a directive.
func (w *writer) writeDeclaration(d *declaration, text string) {
	// A spec leaves its group, so it needs its own keyword. Without parentheses, the group has the spec's comment.
	doc := d.doc
	if d.group != nil {
		text = d.token.String() + " " + text
		if !d.group.Lparen.IsValid() {
			doc = d.group.Doc
		}
	}

	if doc != nil {
		w.writeAt(doc.Pos(), w.source(doc))
	}
	w.writeAt(d.node.Pos(), text)
}
