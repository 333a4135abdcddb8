package raftfsm

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Declaration is a func with the name lockstepFSM, as its syntax shows it. Declarations are read before the package is
// loaded, since they decide whether the machine runs natively or as WebAssembly.
type Declaration struct {
	// Path is the path of the file.
	Path string
	Line int
	// Params is the number of parameters: one for a native machine, and none for a module.
	Params int
}

// InTest reports whether a test file has the declaration.
func (d Declaration) InTest() bool { return strings.HasSuffix(d.Path, "_test.go") }

// Declarations returns the declarations of lockstepFSM in the Go files of dir, whatever their build constraints are. It
// skips a file that it cannot read, which the compiler reports.
func Declarations(dir string) (found []Declaration, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if filepath.Ext(path) != ".go" {
			continue
		}
		if text, _ := os.ReadFile(path); bytes.Contains(text, []byte(Function)) {
			found = append(found, declarationsIn(path, text)...)
		}
	}
	return found, err
}

// declarationsIn returns the declarations in one file. It searches tokens, since a syntax error can hide the rest of a
// file from the parser. A typo would then switch between a native run and WebAssembly, in place of being reported.
func declarationsIn(path string, text []byte) (found []Declaration) {
	file := token.NewFileSet().AddFile(path, -1, len(text))
	var s scanner.Scanner
	s.Init(file, text, nil, 0)

	for previous := token.ILLEGAL; previous != token.EOF; {
		pos, current, name := s.Scan()
		if previous == token.FUNC && name == Function {
			// Parsing begins at this declaration, so errors before it do not matter.
			rest := slices.Concat([]byte("package p; func "), text[file.Offset(pos):])
			parsed, _ := parser.ParseFile(token.NewFileSet(), path, rest, parser.SkipObjectResolution|parser.AllErrors)
			if len(parsed.Decls) > 0 {
				params := parsed.Decls[0].(*ast.FuncDecl).Type.Params
				found = append(found, Declaration{Path: path, Line: file.Line(pos), Params: params.NumFields()})
			}
		}
		previous = current
	}
	return found
}
