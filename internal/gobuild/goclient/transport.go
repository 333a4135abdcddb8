package goclient

import (
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/client"
)

// section is a part of the code that a client gets.
type section struct {
	heading string
	from    fs.FS
	dir     string
	files   []string
}

var sections = []section{
	{heading: "Errors and configuration", from: client.Source, dir: ".",
		files: []string{"errors.go", "config.go", "token.go"}},
	{heading: "A call: update or query, then send, then attempt", from: client.Source, dir: ".",
		files: []string{"call.go", "send.go"}},
	{heading: "A watch: one poll after the other", from: client.Source, dir: ".",
		files: []string{"watch.go", "pollconns.go"}},
	{heading: "Many calls in one stream", from: client.Source, dir: ".",
		files: []string{"streamslot.go", "stream.go"}},
	{heading: "The choice of a replica", from: client.Source, dir: ".", files: []string{"router.go"}},
	{heading: "Corrections for the few values that encoding/json would change", from: client.Source,
		dir:   "exactjson",
		files: []string{"marshal.go", "restore.go", "string.go", "time.go", "shape.go", "omit.go"}},
}

// unexporter makes package exactjson a private part of the client.
var unexporter = strings.NewReplacer(
	"exactjson.Marshal(", "marshalExact(", "func Marshal(", "func marshalExact(", "// Marshal ", "// marshalExact ",
	"exactjson.Restore(", "restoreBytes(", "\tRestore(", "\trestoreBytes(", "func Restore(", "func restoreBytes(", "// Restore ", "// restoreBytes ")

// transport is the code that all clients have in common.
type transport struct {
	declarations string   // without the imports
	imports      []string // paths
	declared     declaredNames
}

func readTransport() (*transport, error) {
	t := &transport{declared: newDeclaredNames()}
	for _, source := range sections {
		t.declarations += "\n// --- " + source.heading + " ---\n"
		for _, name := range source.files {
			original, err := fs.ReadFile(source.from, path.Join(source.dir, name))
			if err != nil {
				return nil, err
			}
			text, fset := unexporter.Replace(string(original)), token.NewFileSet()
			file, err := parser.ParseFile(fset, name, text, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}

			t.declared.addFile(file)
			t.declarations += text[fset.Position(file.Decls[0].End()).Offset:]
			t.addImports(file)
		}
	}
	return t, nil
}

func (t *transport) addImports(file *ast.File) {
	for _, spec := range file.Imports {
		if importPath, _ := strconv.Unquote(spec.Path.Value); isStandard(importPath) {
			t.imports = append(t.imports, importPath)
		}
	}
}

// renamed returns the declarations with other identifiers. All of one spelling change, whatever they denote, so the
// code keeps its meaning. A comment changes where it begins with one.
func (t *transport) renamed(newNames map[string]string) string {
	var s scanner.Scanner
	file := token.NewFileSet().AddFile("", -1, len(t.declarations))
	s.Init(file, []byte(t.declarations), nil, scanner.ScanComments)

	var b strings.Builder
	copied := 0
	for pos, kind, word := s.Scan(); kind != token.EOF; pos, kind, word = s.Scan() {
		at := file.Offset(pos)
		if kind == token.COMMENT {
			word, _, _ = strings.Cut(strings.TrimPrefix(word, "// "), " ")
			at += len("// ")
		}
		if name := newNames[word]; name != "" && (kind == token.IDENT || kind == token.COMMENT) {
			b.WriteString(t.declarations[copied:at] + name)
			copied = at + len(word)
		}
	}
	return b.String() + t.declarations[copied:]
}
