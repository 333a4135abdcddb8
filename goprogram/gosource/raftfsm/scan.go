package raftfsm

import (
	"go/ast"
	"go/build/constraint"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	// Tag is the build tag of the files that only a machine's build sees.
	Tag = "lockstep"
	// Function is the name of the function by which the user creates the machine.
	Function = "lockstepFSM"
)

// Syntax is what the files of a package show before they compile, whatever their build constraints are. The build needs
// it to choose its tags, and to explain why a machine fails to compile.
type Syntax struct {
	// Type names the receiver of a method like Apply(*raft.Log), or is "". Without types, the Log of any package
	// counts. That can cost a second load, or name a type as a raft.FSM in the error of a build that has failed.
	Type string
	// Imports has the import paths of all files.
	Imports []string
	// HasFunction is set if a file declares lockstepFSM.
	HasFunction bool
	// HasTag is set if a build constraint mentions Tag.
	HasTag bool
	// HasCgo is set if a file imports "C", and its build constraint does not exclude it from a module.
	HasCgo bool
	// HasNew is set if a file declares a function New.
	HasNew bool
	// AppliesBytes is set if a method is like Apply([]byte).
	AppliesBytes bool
}

// Scan reads the Go files in dir, apart from tests. It skips those that it cannot read or parse, which the compiler
// reports.
func Scan(dir string, readFile func(path string) ([]byte, error)) (s Syntax) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		name := e.Name()
		isHidden := name[0] == '.' || name[0] == '_'
		if isHidden || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		if text, err := readFile(filepath.Join(dir, name)); err == nil {
			file, _ := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)
			s.add(file)
		}
	}
	return s
}

func (s *Syntax) add(file *ast.File) {
	// A file with cgo does not count if the user has excluded it, as with ignore or !wasip1.
	expr, forTarget := constraintOf(file), true
	if expr != nil {
		forTarget = expr.Eval(func(tag string) bool { // it is called for all tags
			s.HasTag = s.HasTag || tag == Tag
			return slices.Contains([]string{Tag, "cgo", "wasip1", "wasm", "linux", "unix"}, tag)
		})
	}
	for _, spec := range file.Imports {
		s.Imports = append(s.Imports, strings.Trim(spec.Path.Value, "\"`"))
		s.HasCgo = s.HasCgo || forTarget && spec.Path.Value == `"C"`
	}

	for _, decl := range file.Decls {
		switch fn, ok := decl.(*ast.FuncDecl); {
		case !ok:
		case fn.Recv.NumFields() == 0:
			s.HasFunction = s.HasFunction || fn.Name.Name == Function
			s.HasNew = s.HasNew || fn.Name.Name == "New"
		case fn.Name.Name == "Apply" && fn.Type.Params.NumFields() == 1:
			param := types.ExprString(fn.Type.Params.List[0].Type)
			s.AppliesBytes = s.AppliesBytes || param == "[]byte"
			if strings.HasSuffix(param, ".Log") {
				s.Type = strings.TrimPrefix(types.ExprString(fn.Recv.List[0].Type), "*")
			}
		}
	}
}

// constraintOf returns the build constraint of a file, or nil.
func constraintOf(file *ast.File) constraint.Expr {
	for _, group := range file.Comments {
		for _, c := range group.List {
			if expr, err := constraint.Parse(c.Text); err == nil && c.Pos() < file.Package {
				return expr
			}
		}
	}
	return nil
}
