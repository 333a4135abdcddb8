package raftfsm

import (
	"go/ast"
	"go/types"
	"regexp"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// An outline (outline.go) must keep the machine's files within the test's temporary folder. This file guesses which
// string parameters and fields are paths, and writes values for them.

// pathKind says what a parameter or a field names on disk.
type pathKind int

const (
	noPath pathKind = iota
	// directory is a directory that must exist.
	directory
	// newPath is created by the code that opens it, as a file or as a database's directory.
	newPath
)

// These match the last word of a name. They may take the path of a URL for that of a file.
var (
	directoryName = regexp.MustCompile(`(?i)(dir|directory|folder)(name|path)?$`)
	fileName      = regexp.MustCompile(`(^path|Path|^file|File)(?i:name|path)?$`)
)

// pathKindOf guesses the kind of v from its name, and from the calls that get it as their first argument.
func (s *Source) pathKindOf(v *types.Var) (kind pathKind) {
	switch {
	case !gotypes.IsBasicWith(v.Type(), types.IsString):
		return noPath
	case directoryName.MatchString(v.Name()):
		return directory
	case fileName.MatchString(v.Name()):
		kind = newPath
	}

	// A string to which further elements are appended is a directory. One that a function such as os.Create gets is a
	// new path, whatever its name.
	for _, id := range s.References(v) {
		var use ast.Expr = id
		if selector, ok := s.Parent(id).(*ast.SelectorExpr); ok {
			use = selector
		}
		switch parent := s.Parent(use).(type) {
		case *ast.BinaryExpr: // as in path + "/db"
			rest := s.Info.Types[parent.Y].Value
			if kind != noPath && rest != nil && strings.HasPrefix(rest.String(), `"/`) {
				return directory
			}
		case *ast.CallExpr:
			switch fn := s.Callee(parent); {
			case fn == nil || len(parent.Args) == 0 || parent.Args[0] != use:
			case fn.FullName() == "path/filepath.Join":
				return directory
			case s.OfLibrary(effects.Files, fn) == effects.Yes && fn.Signature().Recv() == nil:
				kind = newPath
			}
		}
	}
	return kind
}

// path returns a value for v in the test's folder.
func (o *outline) path(v *types.Var) string {
	value := "t.TempDir()"
	if o.source.pathKindOf(v) == newPath {
		value = o.qualifier(types.NewPackage("path/filepath", "filepath")) + `.Join(t.TempDir(), "data")`
	}
	if !types.Identical(v.Type(), types.Typ[types.String]) {
		value = o.typeName(v.Type()) + "(" + value + ")"
	}
	return value
}
