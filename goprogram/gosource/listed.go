package gosource

import (
	"go/ast"
	"go/types"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// Listed is a package as `go list` describes it.
type Listed struct {
	ImportPath, Name, Dir string
	Export, BuildID       string
	GoFiles, CgoFiles     []string
	SFiles                []string
	EmbedFiles, Imports   []string
	Standard              bool
	Module                *ListedModule
	// CompiledGoFiles is set only with the flag -compiled. It has the output of cgo in place of CgoFiles.
	CompiledGoFiles []string
	// Error is set only with the flag -e.
	Error *struct{ Err string }
}

// ListedModule is a module as `go list` describes it.
type ListedModule struct {
	Path, Version, GoVersion string
	Dir, GoMod               string
	Main, Indirect           bool
	Replace                  *struct{ Path, Version string }
}

// IsUsers reports whether the package is in a main module, or in a directory of the user's that replaces a module.
func (l *Listed) IsUsers() bool {
	isLocal := l.Module != nil && l.Module.Replace != nil && l.Module.Replace.Version == ""
	return isLocal && !l.isCopy() || l.Module != nil && l.Module.Main
}

// CopiesDir is the directory in which a build's overlay puts the patched copies of modules.
const CopiesDir = "lockstep_patched"

// isCopy reports whether the package belongs to a patched copy in CopiesDir.
func (l *Listed) isCopy() bool {
	return l.Module != nil && l.Module.Replace != nil && strings.Contains(l.Module.Replace.Path, CopiesDir+"/")
}

// Checked is one of the user's packages, parsed and type-checked.
type Checked struct {
	*Listed
	Files []*ast.File
	Types *types.Package
	// InitOrder is that field of types.Info, for this package.
	InitOrder []*types.Initializer
}

// ListedFiles returns the syntax of GoFiles. It leaves out the files that AddToRoot has added, such as the generated
// adapter of a raft.FSM.
func (c *Checked) ListedFiles() []*ast.File { return c.Files[:len(c.GoFiles)] }

// DeclaredTypes returns the top-level types and aliases of the package that a variable can have: all but generic types
// and constraints.
func (c *Checked) DeclaredTypes() (names []*types.TypeName) {
	for _, n := range gotypes.Objects[*types.TypeName](c.Types) {
		generic, _ := n.Type().(interface{ TypeParams() *types.TypeParamList })
		i, _ := n.Type().Underlying().(*types.Interface)
		if (generic == nil || generic.TypeParams().Len() == 0) && (i == nil || i.IsMethodSet()) {
			names = append(names, n)
		}
	}
	return names
}
