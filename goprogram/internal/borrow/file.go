package borrow

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// file is a parsed File.
type file struct {
	File
	version             Version
	syntax              *ast.File
	info                *types.Info
	isOlder, isExternal bool
	declarations        []*declaration
}

// key identifies a name in the package or in its external test.
type key struct {
	isExternal     bool
	receiver, name string
}

// declaration is a function, a group of constants, or the spec of a type or of variables.
type declaration struct {
	file  *file
	token token.Token
	node  ast.Node
	doc   *ast.CommentGroup
	// group holds node if that is a spec.
	group *ast.GenDecl
	// keys is not empty.
	keys []key
	// isSetup is set if it runs without being named, and replaces if it is preferred to one of the newer version.
	isSetup, replaces, isKept bool
	// usesDot is set if it is kept, and has an exported name that its package lacks, which a dot import may declare.
	usesDot bool
}

// parse returns the files of a version. It leaves out those with syntax errors.
func parse(v Version, isOlder bool) (files []*file) {
	fset := token.NewFileSet()
	for _, source := range v.Files {
		syntax, err := parser.ParseFile(fset, source.Name, source.Text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			continue
		}

		// The types of a lone file are full of errors, but show which names are local.
		f := &file{File: source, version: v, syntax: syntax, isOlder: isOlder, isExternal: syntax.Name.Name != v.Package,
			info: &types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}}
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

	// The value of a constant may depend on its place in the group.
	if constants != nil {
		f.add(&declaration{token: token.CONST, node: group}, constants...)
	}
}

func (f *file) add(d *declaration, names ...*ast.Ident) {
	d.file = f
	for _, id := range names {
		// Many declarations can have these names. With its text as the key, one that both versions have runs once.
		name := id.Name
		if name == "init" || name == "_" {
			name = string(f.Text[f.offset(d.node.Pos()):f.offset(d.node.End())])
		}
		d.keys = append(d.keys, key{isExternal: f.isExternal, name: name})
	}
	f.declarations = append(f.declarations, d)
}

// references returns the names in d that may be those of imports or at the top level, and those that follow a dot.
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
