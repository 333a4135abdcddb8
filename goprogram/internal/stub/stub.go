package stub

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
)

// Package is a package that does not compile for wasip1.
type Package struct {
	// Path is the import path.
	Path string
	// Name is the name in the package clause.
	Name string
	// Files has the contents of the files that wasip1 compiles, by name.
	Files map[string][]byte
	// HostFiles has the contents of the files that only the host compiles, by name.
	HostFiles map[string][]byte
	// HasAssembly is set if there are assembly files for wasip1, so that a function needs no body.
	HasAssembly bool
	// Importer returns packages as they are on wasip1. It must fail for a package that this one may not import.
	Importer types.Importer
	// IsStandard reports whether an import path belongs to the standard library.
	IsStandard func(path string) bool
}

// Patch has the files with which a Package compiles for wasip1.
type Patch struct {
	// Files has all files of the package by name.
	Files map[string][]byte
	// Missing has the names that the package's files lack, sorted. It is empty if there is no file for wasip1.
	Missing []string
}

// The names that a patch adds to a package.
const (
	// trapFile is the file that declares the other two names.
	trapFile = "lockstep_missing.go"
	// trapFunc is the function that traps with a text.
	trapFunc = "lockstepMissing"
	// missingType is an empty struct that takes the place of an undefined type.
	missingType = "lockstepMissingType"
)

const trapTemplate = `package %s

//go:wasmimport ic0 trap
func lockstepTrap(text string)

func ` + trapFunc + `(text string) string {
	lockstepTrap(text)
	return text
}

type ` + missingType + ` struct{}
`

// trap returns an expression that traps in the place of name.
func trap(name string) string {
	return trapFunc + "(" + strconv.Quote(callresult.MissingTrap(name)) + ")"
}

// maxPasses limits the passes of type check and repair. One pass is not enough, since a repair may cause errors in the
// code that uses what it has removed.
const maxPasses = 100

// Complete returns the patch for p. It fails if p has an error that is not caused by something missing, or if
// the initialization of its HostFiles may have an effect.
func Complete(p Package) (*Patch, error) {
	c := &completion{Package: p, sources: map[string][]byte{trapFile: fmt.Appendf(nil, trapTemplate, p.Name)}}
	maps.Copy(c.sources, p.Files)
	if err := c.check(); err != nil {
		return nil, err
	}

	// The missing names are collected before the host's declarations hide them.
	missing := c.addBodies()
	for _, e := range c.errors {
		if name := missingName(e); name != "" {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 && len(p.Files) > 0 {
		return nil, errors.New("nothing is missing in it")
	}

	if err := CheckOmitted(p.HostFiles, p.Files); err != nil {
		return nil, fmt.Errorf("%w, which would not run on wasip1", err)
	}
	if err := c.addHostFiles(); err != nil {
		return nil, err
	}

	for pass := range maxPasses {
		if err := c.check(); err != nil {
			return nil, err
		}
		if len(c.errors) == 0 {
			slices.Sort(missing)
			return &Patch{Files: c.sources, Missing: slices.Compact(missing)}, nil
		}

		for _, e := range c.errors {
			// In the first pass, an error in a file for wasip1 is a real mistake, unless it is about a missing or an
			// unused name. Later passes also have the errors that the repairs have caused, which may be of any kind.
			isOther := pass == 0 && !c.isHostFile(e.Pos) && missingName(e) == "" && !unusedError.MatchString(e.Msg)
			if isOther || !c.repair(e) {
				return nil, fmt.Errorf("this is no missing declaration: %w", e)
			}
		}
	}
	return nil, fmt.Errorf("too much depends on what is missing: %w", c.errors[0])
}

// The type checker has no exported error codes, so its errors are recognized by their texts.
var (
	// missingError matches the errors for a name that does not exist.
	missingError = regexp.MustCompile(`^undefined: ([\pL\pN_.]+)|^undefined array length (\S+)|` +
		`(\.[\pL\pN_]+) undefined \(|\(missing method ([\pL\pN_]+)\)|^unknown field (\S+)`)
	// unusedError matches the errors for an unused import or variable, which a missing name may cause.
	unusedError = regexp.MustCompile(`and not used`)
)

// missingName returns the name whose absence is the error e, or "".
func missingName(e types.Error) string {
	match := missingError.FindStringSubmatch(e.Msg)
	if match == nil {
		return ""
	}
	return strings.TrimPrefix(strings.Join(match[1:], ""), ".")
}

// completion holds the state of one call to Complete.
type completion struct {
	Package
	// sources has the current text of each file of the patch, by name.
	sources map[string][]byte
	// edits has the changes to each of the sources since the last check.
	edits map[string][]edit

	// The remaining fields are the results of the last check.
	fset   *token.FileSet
	files  map[string]*ast.File
	types  *types.Package
	info   *types.Info
	errors []types.Error
}

// check applies the edits, and then parses and type-checks the sources.
func (c *completion) check() error {
	for name, edits := range c.edits {
		c.sources[name] = apply(c.sources[name], edits)
	}
	c.edits = map[string][]edit{}

	c.fset = token.NewFileSet()
	c.files = map[string]*ast.File{}
	var files []*ast.File
	for _, name := range slices.Sorted(maps.Keys(c.sources)) {
		file, err := parser.ParseFile(c.fset, name, c.sources[name], parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		c.files[name] = file
		files = append(files, file)
	}

	c.errors = nil
	c.info = &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}}
	config := types.Config{Importer: c.Importer, Sizes: gosource.Sizes, Error: func(err error) {
		if e := err.(types.Error); !strings.HasPrefix(e.Msg, "\t") { // an indented text continues the previous error
			c.errors = append(c.errors, e)
		}
	}}
	c.types, _ = config.Check(c.Path, c.fset, files, c.info) // c.errors has all errors
	return nil
}

// addBodies gives a body that traps to each function that only the host implements in assembly, and returns their
// names.
func (c *completion) addBodies() (names []string) {
	for name, text := range c.Files {
		for _, decl := range c.files[name].Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok || fn.Body != nil || c.HasAssembly {
				continue
			}
			linked := regexp.MustCompile(`(?m)^//go:linkname ` + fn.Name.Name + `\b`).Match(text)
			if linked || directive(fn, "//go:wasmimport") != nil {
				continue
			}

			if comment := directive(fn, "//go:noescape"); comment != nil { // it is not allowed with a body
				c.replace(comment.Pos(), comment.End(), "")
			}
			c.replace(fn.End(), fn.End(), " { panic("+trap(c.funcName(fn))+") }")
			names = append(names, fn.Name.Name)
		}
	}
	return names
}

// directive returns the comment of fn that begins with prefix, or nil.
func directive(fn *ast.FuncDecl, prefix string) *ast.Comment {
	for i := 0; fn.Doc != nil && i < len(fn.Doc.List); i++ {
		if strings.HasPrefix(fn.Doc.List[i].Text, prefix) {
			return fn.Doc.List[i]
		}
	}
	return nil
}

// funcName returns PATH.FUNCTION or PATH.TYPE.METHOD.
func (c *completion) funcName(fn *ast.FuncDecl) string {
	if fn.Recv != nil {
		return c.Path + "." + receiverName(fn) + "." + fn.Name.Name
	}
	return c.Path + "." + fn.Name.Name
}

func receiverName(method *ast.FuncDecl) string {
	for n := range ast.Preorder(method.Recv.List[0].Type) {
		if id, ok := n.(*ast.Ident); ok {
			return id.Name
		}
	}
	return ""
}
