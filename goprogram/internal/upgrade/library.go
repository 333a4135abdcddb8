package upgrade

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// An upgrade resets the package variables of libraries too, and a library's objects may depend on them. So they are
// watched like the user's: the upgrade fails if their data has changed. This file lists them. The go command refuses an
// overlay for the module cache, so no code can be added to a library, and the main package finds the variables by their
// linker symbols.

// runtimeHash matches a reference to a hash function of the runtime, whose key is new in each instance.
var runtimeHash = regexp.MustCompile(`(?m)^//go:linkname \S+ runtime\.\w*[hH]ash`)

// parsedLibrary is a package of another module, with its syntax but without types.
type parsedLibrary struct {
	*gosource.Listed
	files []*ast.File
	// uses has the names that the library's own code mentions and writes.
	uses nameUses
}

// nameUses approximates which variables some code reads and writes. It goes by spelling alone, since libraries are
// parsed without the types that package effects needs. A local variable of the same name errs towards watching.
type nameUses struct {
	// mentioned has all identifiers in functions, and in the initializers that may keep a variable's address.
	mentioned map[string]bool
	// written has the identifiers that may be written to.
	written map[string]bool
}

func newNameUses() nameUses {
	return nameUses{mentioned: map[string]bool{}, written: map[string]bool{}}
}

// findLibraryVariables adds the variables of libraries that may change or be shared to the findings. It also runs the
// other checks that need the libraries' syntax.
func (a *Analysis) findLibraryVariables() error {
	// Any package may use an exported variable, so everywhere has the uses in all libraries and in the user's code.
	var libraries []*parsedLibrary
	everywhere := newNameUses()
	for _, l := range a.All {
		if l.Standard || l.IsUsers() || library.MayReset(l.ImportPath, "") {
			continue
		}
		parsed, err := a.parseLibrary(l)
		if err != nil {
			return err
		}
		libraries = append(libraries, parsed)
		a.noteArgReader(l.ImportPath, parsed.files)
		for _, file := range parsed.files {
			parsed.uses.add(file)
			everywhere.add(file)
		}
	}
	for _, user := range a.UserPackages {
		a.noteArgReader(user.ImportPath, user.Files)
	}
	for _, file := range a.Files {
		everywhere.add(file)
	}

	a.checkLibraryGoroutines(libraries)

	read := findReadNames(a.UserPackages, libraries)
	for _, l := range libraries {
		variables, err := a.variablesOf(l)
		if err != nil {
			return err
		}
		for _, v := range variables {
			uses := l.uses
			if v.Exported() {
				uses = everywhere
			}

			// Watching a variable keeps the linker from removing it, so unused variables and constant tables are left
			// out.
			isConstant := !uses.mentioned[v.Name()] || !uses.written[v.Name()] && effects.IsImmutable(v.Type())
			if !isConstant && !library.MayReset(l.ImportPath, v.Name()) && gosource.Sizes.Sizeof(v.Type()) > 0 {
				watched := Variable{Var: v, Name: a.variableName(v), Definition: a.found.Config.Initializer}
				a.found.Libraries = append(a.found.Libraries, watched)
				if !read.has(v) {
					a.found.Config.Unread = append(a.found.Config.Unread, watched.Name)
				}
			}
		}
	}

	for _, v := range a.importedVariables() {
		a.found.Imported = append(a.found.Imported, Variable{Var: v, Name: a.variableName(v), Ignored: true})
	}
	return nil
}

// importedVariables returns the variables of other modules and of the standard library that the user's code mentions,
// and whose pointers the state may hold. After an upgrade, such a pointer must equal the new version's variable, as a
// stored io.EOF must.
func (s *Source) importedVariables() (variables []*types.Var) {
	for id, o := range s.Info.Uses {
		v, ok := o.(*types.Var)
		if !ok || v.Kind() != types.PackageVar || s.Owns(v.Pkg()) || slices.Contains(variables, v) {
			continue
		}

		isBasic := gotypes.Is[*types.Basic](v.Type())
		name := s.variableName(v)
		isKnown := name == "os.Stdout" || name == "os.Stderr" // package state handles these itself
		if !isBasic && !isKnown && !s.IsGenerated(id.Pos()) && s.CanImport(v.Pkg().Path()) {
			variables = append(variables, v)
		}
	}
	slices.SortFunc(variables, func(a, b *types.Var) int { return cmp.Compare(s.variableName(a), s.variableName(b)) })
	return variables
}

// parseLibrary parses a library's files. It adds a hazard if the library uses the runtime's hash function, since stored
// hashes would be wrong after an upgrade.
func (a *Analysis) parseLibrary(l *gosource.Listed) (*parsedLibrary, error) {
	parsed := &parsedLibrary{Listed: l, uses: newNameUses()}
	for _, name := range l.GoFiles {
		path := filepath.Join(l.Dir, name)
		text, err := a.ReadFile(path)
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(a.Fset, path, text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		parsed.files = append(parsed.files, file)

		switch {
		case !runtimeHash.Match(text):
		case a.servesOnlyBadger(l):
			// Nothing is lost here, but the saved states of earlier releases list this hazard.
			a.found.Config.FormerHazards = append(a.found.Config.FormerHazards, l.ImportPath+".hash")
		default:
			a.addHazard(state.Loss{Name: l.ImportPath + ".hash",
				Text: l.ImportPath + " uses the runtime's hash function, whose results an upgrade changes"})
		}
	}
	return parsed, nil
}

// servesOnlyBadger reports whether l is a package of ristretto, and only Badger imports that library. Badger keeps
// hashes only in an open database, whose goroutines fail an upgrade.
func (s *Source) servesOnlyBadger(l *gosource.Listed) bool {
	isRistretto := func(path string) bool { return strings.HasPrefix(path+"/", "github.com/dgraph-io/ristretto/") }
	isOtherImporter := func(other *gosource.Listed) bool {
		isBadger := strings.HasPrefix(other.ImportPath+"/", "github.com/dgraph-io/badger/")
		return !isBadger && !isRistretto(other.ImportPath) && slices.ContainsFunc(other.Imports, isRistretto)
	}
	return isRistretto(l.ImportPath) && !slices.ContainsFunc(s.All, isOtherImporter)
}

// variablesOf returns the package variables of a library, except those that protoc has generated.
func (s *Source) variablesOf(l *parsedLibrary) (variables []*types.Var, err error) {
	var names []string
	for _, file := range l.files {
		for _, spec := range variableSpecs(file) {
			for _, id := range spec.Names {
				if id.Name != "_" && !gosource.IsProtobuf(file) {
					names = append(names, id.Name)
				}
			}
		}
	}
	if len(names) == 0 {
		return nil, nil
	}

	// The compiler's export data has no unexported variables, so the declarations are type-checked again.
	config := types.Config{Importer: s.Importer, Sizes: gosource.Sizes, IgnoreFuncBodies: true}
	pkg, err := config.Check(l.ImportPath, s.Fset, l.files, nil)
	if err != nil {
		return nil, fmt.Errorf("it compiles, but the types of %s cannot be read; is go newer than this program? %w",
			l.ImportPath, err)
	}
	for _, name := range names {
		variables = append(variables, pkg.Scope().Lookup(name).(*types.Var))
	}
	return variables, nil
}

// add notes the names in a file's functions, and in the initializers that may keep a variable's address.
func (u nameUses) add(file *ast.File) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Body != nil {
				ast.Inspect(n.Body, u.addCode)
			}
		case *ast.FuncLit:
			ast.Inspect(n.Body, u.addCode)
		case *ast.UnaryExpr, *ast.SliceExpr, *ast.SelectorExpr: // as in &v, v[:] and v.Method
			ast.Inspect(n, u.addCode)
		default:
			return true
		}
		return false
	})
}

// addCode notes the name that n is, or the names that n may write to. It is a visitor for ast.Inspect.
func (u nameUses) addCode(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.Ident:
		u.mentioned[n.Name] = true
	case *ast.AssignStmt:
		u.write(n.Lhs...)
	case *ast.RangeStmt:
		u.write(n.Key, n.Value)
	case *ast.IncDecStmt:
		u.write(n.X)
	case *ast.SliceExpr:
		u.write(n.X)
	case *ast.SelectorExpr: // it may be a method with a pointer receiver
		u.write(n.X)
	case *ast.UnaryExpr:
		if n.Op == token.AND {
			u.write(n.X)
		}
	}
	return true
}

// write notes all names on the way to each target, such as a and b in a.b[i].
func (u nameUses) write(targets ...ast.Expr) {
	for _, e := range targets {
		switch e := e.(type) {
		case *ast.Ident:
			u.written[e.Name] = true
		case *ast.SelectorExpr:
			u.write(e.X, e.Sel)
		case *ast.IndexExpr:
			u.write(e.X)
		case *ast.ParenExpr:
			u.write(e.X)
		}
	}
}

// noteArgReader adds a package to Config.ArgReaders if a file mentions os.Args, or flag.CommandLine, whose name is
// os.Args[0]. It goes by spelling alone.
func (a *Analysis) noteArgReader(path string, files []*ast.File) {
	for use := range gosource.Nodes[*ast.SelectorExpr](files...) {
		if use.Sel.Name != "Args" && use.Sel.Name != "CommandLine" {
			continue
		}
		if name := types.ExprString(use); name == "os.Args" || name == "flag.CommandLine" {
			a.found.Config.ArgReaders = append(a.found.Config.ArgReaders, path)
			return
		}
	}
}
