package borrow

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// file is a parsed File, split into the declarations that Cut keeps or drops one by one.
type file struct {
	File
	// version is the version that has the file.
	version Version
	syntax  *ast.File
	// info has the objects of the identifiers, from a type check of this file alone.
	info *types.Info
	// isOlder is set for a file of the older version.
	isOlder bool
	// isExternal is set for a file of the external test package, whose name ends in _test.
	isExternal bool
	// declarations has the top-level declarations in order, without the imports.
	declarations []*declaration
}

// key identifies a top-level name or a method, in the package or in its external test.
type key struct {
	// isExternal is set for a name in the external test package.
	isExternal bool
	// receiver is the name of a method's type, and "" for any other declaration.
	receiver string
	name     string
}

// declaration is a function, a group of constants, or the spec of a type or of variables.
type declaration struct {
	file *file
	// token is FUNC, CONST, TYPE or VAR.
	token token.Token
	// node is the FuncDecl, the GenDecl of the constants, or the spec.
	node ast.Node
	// doc is the comment above node, or nil.
	doc *ast.CommentGroup
	// group is the declaration around node if node is a spec, and otherwise nil.
	group *ast.GenDecl
	// keys has the names that are declared. It is not empty.
	keys []key
	// isSetup is set for init and TestMain, which run although no code names them.
	isSetup bool
	// replacesNewer is set if the declaration is preferred to one with the same name in the newer version.
	replacesNewer bool
	// isKept is set if the declaration is part of the result.
	isKept bool
	// mayUseDotImport is set if the declaration is kept, and uses an exported name that its package lacks. A dot import
	// may declare that name.
	mayUseDotImport bool
}

// parse returns the files of a version. It leaves out those with syntax errors.
func parse(v Version, isOlder bool) (files []*file) {
	fset := token.NewFileSet()
	for _, source := range v.Files {
		syntax, err := parser.ParseFile(fset, source.Name, source.Text,
			parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			continue
		}

		// A file that is type-checked alone has many errors, but the result still shows which names are local.
		f := &file{File: source, version: v, syntax: syntax, isOlder: isOlder,
			isExternal: syntax.Name.Name != v.Package,
			info:       &types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}}
		_, _ = (&types.Config{Error: func(error) {}}).Check("", fset, []*ast.File{syntax}, f.info)

		for _, decl := range syntax.Decls {
			switch decl := decl.(type) {
			case *ast.FuncDecl:
				f.addFunction(decl)
			case *ast.GenDecl:
				f.addGroup(decl)
			}
		}
		files = append(files, f)
	}
	return files
}

func (f *file) isTest() bool { return strings.HasSuffix(f.Name, "_test.go") }

func (f *file) offset(pos token.Pos) int { return int(pos - f.syntax.FileStart) }

func (f *file) addFunction(fn *ast.FuncDecl) {
	d := &declaration{token: token.FUNC, node: fn, doc: fn.Doc}
	f.add(d, fn.Name)
	if fn.Recv.NumFields() == 0 {
		d.isSetup = fn.Name.Name == "init" || fn.Name.Name == "TestMain"
		return
	}

	receiver, _, _ := strings.Cut(types.ExprString(fn.Recv.List[0].Type), "[")
	d.keys[0] = key{isExternal: f.isExternal, receiver: strings.Trim(receiver, "(*)"), name: fn.Name.Name}
}

func (f *file) addGroup(group *ast.GenDecl) {
	var constants []*ast.Ident
	for _, spec := range group.Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			f.add(&declaration{token: token.TYPE, node: spec, doc: spec.Doc, group: group}, spec.Name)
		case *ast.ValueSpec:
			if group.Tok == token.CONST {
				constants = append(constants, spec.Names...)
			} else {
				f.add(&declaration{token: token.VAR, node: spec, doc: spec.Doc, group: group}, spec.Names...)
			}
		}
	}

	// Constants are kept as a whole group, since iota makes a value depend on its place there.
	if constants != nil {
		f.add(&declaration{token: token.CONST, node: group}, constants...)
	}
}

// add adds d to the file, with a key for each of names.
func (f *file) add(d *declaration, names ...*ast.Ident) {
	d.file = f
	for _, id := range names {
		// Many declarations can be named init or _, so their text is the key. An init function that both versions have
		// then runs only once.
		name := id.Name
		if name == "init" || name == "_" {
			name = string(f.Text[f.offset(d.node.Pos()):f.offset(d.node.End())])
		}
		d.keys = append(d.keys, key{isExternal: f.isExternal, name: name})
	}
	f.declarations = append(f.declarations, d)
}

// references returns the identifiers that d uses. names has those that may mean an import or a top-level declaration,
// and members has those that follow a dot.
func (d *declaration) references() (names, members []string) {
	isMember := map[*ast.Ident]bool{}
	for selector := range gosource.Nodes[*ast.SelectorExpr](d.node) {
		isMember[selector.Sel] = true
	}

	for id := range gosource.Nodes[*ast.Ident](d.node) {
		if isMember[id] {
			members = append(members, id.Name)
		} else if !d.file.isLocal(id) {
			names = append(names, id.Name)
		}
	}
	return names, members
}

// isLocal reports whether id is known to name a field, a parameter or a local variable.
func (f *file) isLocal(id *ast.Ident) bool {
	v, ok := f.info.ObjectOf(id).(*types.Var)
	return ok && !v.Embedded() && v.Parent() != v.Pkg().Scope()
}
