package gosource

import (
	"go/ast"
	"go/token"
	"go/types"
	"runtime"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// Code is a package with its dependencies. It is the one model of the user's source, which all analyses query.
type Code struct {
	Fset *token.FileSet
	// Info describes the syntax of UserPackages. Its InitOrder is empty: each Checked has its own.
	Info *types.Info
	// All has every package of the build, dependencies first.
	All []*Listed
	// UserPackages has the user's own packages, the only ones with syntax. Only AddPackage and AddToRoot may change it.
	UserPackages []*Checked
	// Root is the package that is being built. It is the last of UserPackages, except on the host, where an external
	// test package and its imports may follow.
	Root *Checked
	// Files has the files of all UserPackages, in order. Only AddPackage and AddToRoot may change it.
	Files []*ast.File
	// Importer returns the types of a package in All.
	Importer types.Importer
	// Unlisted has the paths of the Go modules in the build that go.mod does not list. Only other modules may import
	// them.
	Unlisted []string
	// ForHost is set if this is the native build of the package's tests, and not the build of a WebAssembly module.
	ForHost bool
	// OnError, if not nil, receives all type errors, and packages are added in spite of them. Info then has holes.
	OnError func(error)

	// index is nil until a query needs it.
	index *index
}

// Sizes are the sizes of types in a WebAssembly module.
var Sizes = types.SizesFor("gc", "wasm")

// NewCode returns the code of a build with these packages, before any of them is checked.
func NewCode(all []*Listed) *Code {
	return &Code{All: all, Fset: token.NewFileSet(), Info: &types.Info{
		Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{},
		Uses: map[*ast.Ident]types.Object{}, Selections: map[*ast.SelectorExpr]*types.Selection{},
		Instances: map[*ast.Ident]types.Instance{}, Implicits: map[ast.Node]types.Object{},
		Scopes: map[ast.Node]*types.Scope{}, FileVersions: map[*ast.File]string{}}}
}

// AddPackage type-checks one of the user's packages, and makes it the Root. Its dependencies must be added first.
func (c *Code) AddPackage(l *Listed, files ...*ast.File) error {
	p := &Checked{Listed: l, Types: types.NewPackage(l.ImportPath, "")}
	if err := c.check(p, files); err != nil {
		return err
	}
	c.UserPackages = append(c.UserPackages, p)
	c.Root = p
	return nil
}

// AddToRoot type-checks a further file of the root package, and adds it.
func (c *Code) AddToRoot(file *ast.File) error { return c.check(c.Root, []*ast.File{file}) }

// check type-checks files as a part of p, and adds them.
func (c *Code) check(p *Checked, files []*ast.File) error {
	config := &types.Config{Importer: c.Importer, Sizes: Sizes, Error: c.OnError}
	if c.ForHost {
		config.Sizes = types.SizesFor("gc", runtime.GOARCH)
	}
	if err := types.NewChecker(config, c.Fset, p.Types, c.Info).Files(files); err != nil && c.OnError == nil {
		return err
	}

	p.Files = append(p.Files, files...)
	c.Files = append(c.Files, files...)

	// The next check would overwrite the list.
	p.InitOrder = append(p.InitOrder, c.Info.InitOrder...)
	c.Info.InitOrder = nil
	return nil
}

// Owns reports whether pkg is one of the user's packages.
func (c *Code) Owns(pkg *types.Package) bool { return c.CheckedOf(pkg) != nil }

// IsStandard reports whether the program imports the package with this path from the standard library, directly or not.
func (c *Code) IsStandard(path string) bool {
	return slices.ContainsFunc(c.All, func(l *Listed) bool { return l.Standard && l.ImportPath == path })
}

// ModuleOf returns the module of a package in All. It returns nil for the standard library, and for any other path.
func (c *Code) ModuleOf(path string) *ListedModule {
	if l := ordered.Find(c.All, func(l *Listed) bool { return l.ImportPath == path }); l != nil {
		return l.Module
	}
	return nil
}

// IsUnlisted reports whether a package belongs to one of the Unlisted modules.
func (c *Code) IsUnlisted(path string) bool {
	m := c.ModuleOf(path)
	return m != nil && slices.Contains(c.Unlisted, m.Path)
}

// CanImport reports whether the main package may import a package, without a change of go.mod.
func (c *Code) CanImport(path string) bool {
	parent, isInternal := InternalParent(path)
	isVisible := !isInternal || (parent != "" && strings.HasPrefix(c.Root.ImportPath+"/", parent))
	return isVisible && !strings.HasPrefix(path, "vendor/") && !c.IsUnlisted(path)
}

// InternalParent returns the prefix of an import path before its last element "internal", such as "a/b/" for
// "a/b/internal/c", and whether the path has such an element. Only packages at or below the parent may import the path.
// The parent is "" in the standard library's root.
func InternalParent(path string) (parent string, isInternal bool) {
	at := strings.LastIndex("/"+path+"/", "/internal/")
	if at < 0 {
		return "", false
	}
	return path[:at], true
}

// FileAt returns the user's file that has pos, or nil.
func (c *Code) FileAt(pos token.Pos) *ast.File {
	return ordered.Find(c.Files, func(file *ast.File) bool { return file.FileStart <= pos && pos <= file.FileEnd })
}

// PackageAt returns the package of the user's that has pos in one of its files, or nil.
func (c *Code) PackageAt(pos token.Pos) *Checked {
	file := c.FileAt(pos)
	return ordered.Find(c.UserPackages, func(p *Checked) bool { return slices.Contains(p.Files, file) })
}

// CheckedOf returns the user's package with these types, or nil.
func (c *Code) CheckedOf(pkg *types.Package) *Checked {
	return ordered.Find(c.UserPackages, func(p *Checked) bool { return p.Types == pkg })
}

// IsGenerated reports whether pos is in a generated file, which the user cannot correct.
func (c *Code) IsGenerated(pos token.Pos) bool {
	file := c.FileAt(pos)
	return file != nil && ast.IsGenerated(file)
}

// IsProtobuf reports whether protoc has generated a file. Its variables only describe the messages.
func IsProtobuf(file *ast.File) bool {
	return ast.IsGenerated(file) && slices.ContainsFunc(file.Comments, func(c *ast.CommentGroup) bool {
		return c.Pos() < file.Package && strings.Contains(c.Text(), "protoc-gen-")
	})
}

// IsTest reports whether pos is in a test file, which only code for the host has.
func (c *Code) IsTest(pos token.Pos) bool {
	return c.ForHost && strings.HasSuffix(c.Fset.PositionFor(pos, false).Filename, "_test.go")
}

// IsEditable reports whether the user has written the declaration of o.
func (c *Code) IsEditable(o types.Object) bool { return c.Owns(o.Pkg()) && !c.IsGenerated(o.Pos()) }

// TypeName returns t as the user would write it in the root package.
func (c *Code) TypeName(t types.Type) string { return types.TypeString(t, c.Qualifier) }

// Qualifier is the types.Qualifier of TypeName.
func (c *Code) Qualifier(p *types.Package) string {
	if p == c.Root.Types {
		return ""
	}
	return p.Name()
}

// ConstantsOf returns the constants of type t in its own package and in the user's.
func (c *Code) ConstantsOf(t *types.Named) []*types.Const {
	all := gotypes.Constants(t.Obj().Pkg(), t)
	for _, p := range c.UserPackages {
		if p.Types != t.Obj().Pkg() {
			all = append(all, gotypes.Constants(p.Types, t)...)
		}
	}
	return all
}

// Implementers returns the DeclaredTypes of all UserPackages whose pointers implement i.
func (c *Code) Implementers(i *types.Interface) (all []*types.TypeName) {
	for _, p := range c.UserPackages {
		for _, n := range p.DeclaredTypes() {
			if types.Implements(types.NewPointer(n.Type()), i) {
				all = append(all, n)
			}
		}
	}
	return all
}
