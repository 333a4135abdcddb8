package goclient

import (
	"embed"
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

//go:embed transport/*.go
var embedded embed.FS

// transportFiles are those that a client gets, in its order.
var transportFiles = []string{"errors.go", "config.go", "call.go", "send.go"}

// names is a set of identifiers.
type names map[string]bool

// add adds and returns name, with a number if it is taken or is no identifier.
func (n names) add(name string) string {
	if !token.IsIdentifier(name) {
		name = "v" + name
	}
	unique := name
	for i := 2; n[unique]; i++ {
		unique = name + strconv.Itoa(i)
	}
	n[unique] = true
	return unique
}

// fileScope has the names at the top level of a client.
type fileScope struct {
	taken    names
	imported map[string]string // names by import path
	renamed  names             // those of them that are not their packages' own
}

// readTransport returns the declarations of package transport, and a scope with their names and imports.
func readTransport() (*fileScope, string, error) {
	s := &fileScope{taken: names{"DefaultProgram": true, "sentinels": true, "init": true, "main": true},
		imported: map[string]string{}, renamed: names{}}
	for _, name := range types.Universe.Names() {
		s.taken[name] = true
	}

	var declarations strings.Builder
	for _, name := range transportFiles {
		text, err := embedded.ReadFile("transport/" + name)
		if err != nil {
			return nil, "", err
		}
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, name, text, parser.SkipObjectResolution)
		if err != nil {
			return nil, "", err
		}

		ast.Inspect(file, s.note)
		declarations.Write(text[fset.Position(file.Decls[0].End()).Offset:]) // all but the imports
	}
	return s, declarations.String(), nil
}

// note adds the name that n declares at the top level, and reports whether its children may declare any.
func (s *fileScope) note(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.ImportSpec:
		importPath, _ := strconv.Unquote(n.Path.Value) // it has been parsed
		s.imported[importPath] = path.Base(importPath)
		s.taken[path.Base(importPath)] = true
	case *ast.TypeSpec:
		s.taken[n.Name.Name] = true
	case *ast.ValueSpec:
		for _, name := range n.Names {
			s.taken[name.Name] = true
		}
	case *ast.FuncDecl:
		s.taken[n.Name.Name] = s.taken[n.Name.Name] || n.Recv == nil
	default:
		return true
	}
	return false
}

// qualify is a types.Qualifier that imports p.
func (s *fileScope) qualify(p *types.Package) string {
	if s.imported[p.Path()] == "" {
		name := s.taken.add(p.Name())
		s.imported[p.Path()] = name
		s.renamed[name] = name != p.Name()
	}
	return s.imported[p.Path()]
}

// imports returns the import declaration, with the standard library first.
func (s *fileScope) imports() string {
	var standard, others string
	for _, importPath := range slices.Sorted(maps.Keys(s.imported)) {
		line := strconv.Quote(importPath) + "\n"
		if name := s.imported[importPath]; name != path.Base(importPath) || s.renamed[name] {
			line = name + " " + line
		}

		if first, _, _ := strings.Cut(importPath, "/"); strings.Contains(first, ".") {
			others += line
		} else {
			standard += line
		}
	}
	return fmt.Sprintf("import (\n%s\n%s)\n", standard, others)
}
