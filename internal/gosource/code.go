package gosource

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// Code is a package with its dependencies.
type Code struct {
	Fset *token.FileSet
	// Info describes the syntax of Users.
	Info *types.Info
	// All has every package of the build, dependencies first. Users has the user's own, and Root is the last of them.
	All   []*Listed
	Users []*Checked
	Root  *Checked
	// Importer returns the types of a package in All.
	Importer types.Importer
}

// Sizes are the sizes of types in a module.
var Sizes = types.SizesFor("gc", "wasm")

// NewCode returns the code of a build with these packages, before any of them is checked.
func NewCode(all []*Listed) *Code {
	return &Code{All: all, Fset: token.NewFileSet(), Info: &types.Info{
		Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{},
		Uses: map[*ast.Ident]types.Object{}, Selections: map[*ast.SelectorExpr]*types.Selection{},
		Instances: map[*ast.Ident]types.Instance{}}}
}

// Owns reports whether pkg is one of the user's packages.
func (c *Code) Owns(pkg *types.Package) bool {
	for _, p := range c.Users {
		if p.Types == pkg {
			return true
		}
	}
	return false
}

// IsStandard reports whether the program imports the package with this path from the standard library, directly or not.
func (c *Code) IsStandard(path string) bool {
	return slices.ContainsFunc(c.All, func(l *Listed) bool { return l.Standard && l.ImportPath == path })
}

// CanImport reports whether the main package may import a package.
func (c *Code) CanImport(path string) bool {
	at := strings.LastIndex("/"+path+"/", "/internal/")
	isVisible := at < 0 || at > 0 && strings.HasPrefix(c.Root.ImportPath+"/", path[:at])
	return isVisible && !strings.HasPrefix(path, "vendor/")
}

// PackageAt returns the package of the user's that has pos in one of its files, or nil.
func (c *Code) PackageAt(pos token.Pos) *Checked {
	for _, p := range c.Users {
		if slices.ContainsFunc(p.Files, func(f *ast.File) bool { return f.FileStart <= pos && pos <= f.FileEnd }) {
			return p
		}
	}
	return nil
}

// CheckedOf returns the user's package with these types. It panics unless the user owns pkg.
func (c *Code) CheckedOf(pkg *types.Package) *Checked {
	return c.Users[slices.IndexFunc(c.Users, func(p *Checked) bool { return p.Types == pkg })]
}

// IsGenerated reports whether pos is in a generated file, which the user cannot correct.
func (c *Code) IsGenerated(pos token.Pos) bool {
	for _, p := range c.Users {
		for _, file := range p.Files {
			if file.FileStart <= pos && pos <= file.FileEnd {
				return ast.IsGenerated(file)
			}
		}
	}
	return false
}

// IsEditable reports whether the user has written the declaration of o.
func (c *Code) IsEditable(o types.Object) bool { return c.Owns(o.Pkg()) && !c.IsGenerated(o.Pos()) }

// TypeName returns t as the user would write it in the root package.
func (c *Code) TypeName(t types.Type) string {
	return types.TypeString(t, func(p *types.Package) string {
		if p == c.Root.Types {
			return ""
		}
		return p.Name()
	})
}

// ConstantsOf returns the constants of type t in its own package and in the user's.
func (c *Code) ConstantsOf(t *types.Named) (all []*types.Const) {
	packages := []*types.Package{t.Obj().Pkg()}
	for _, p := range c.Users {
		if p.Types != packages[0] {
			packages = append(packages, p.Types)
		}
	}

	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if k, ok := p.Scope().Lookup(name).(*types.Const); ok && types.Identical(k.Type(), t) {
				all = append(all, k)
			}
		}
	}
	return all
}
