package fsmbuild

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/sources"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// tree has all packages of the user's modules except raft, without tests, and with the files of all platforms. A server
// often imports the machine, and is then not in the build. Only imports are parsed at first, and nothing is compiled.
type tree struct {
	in *gobuild.Inspection
	// packages and importers are keyed by import path.
	packages  map[string]*treePackage
	importers map[string][]string
	// toRaft has the packages that import raft, directly or not.
	toRaft map[string]int
	// info describes the packages that check has seen.
	info *types.Info
	// parsed has the files that parseFile has seen.
	parsed []*ast.File
}

// treePackage is a package of a tree.
type treePackage struct {
	path    string
	files   []*treeFile
	imports []string
	// isAside is set in a nested module, below raft's own package, and for a file with the build tag ignore.
	isAside bool
	// declarations caches the result of importPackage.
	declarations *types.Package
}

// treeFile is a file of a treePackage.
type treeFile struct {
	name string
	text []byte
	// syntax caches the result of parseFile.
	syntax *ast.File
}

func (p *treePackage) hasText(text string) bool {
	return slices.ContainsFunc(p.files, func(f *treeFile) bool { return bytes.Contains(f.text, []byte(text)) })
}

func newTree(in *gobuild.Inspection) *tree {
	t := &tree{in: in, packages: map[string]*treePackage{}, importers: map[string][]string{},
		info: &types.Info{Uses: map[*ast.Ident]types.Object{}, Defs: map[*ast.Ident]types.Object{},
			Types: map[ast.Expr]types.TypeAndValue{}}}
	modules := modulesOf(in)
	for _, m := range modules {
		t.addModule(m, modules)
	}
	t.toRaft = t.distances([]string{in.Raft})
	return t
}

var moduleLine = regexp.MustCompile(`(?m)^module\s+"?([^\s"]+)`)

// addModule adds a module, and the nested ones that are not in the build.
func (t *tree) addModule(m sources.Module, inBuild []sources.Module) {
	_ = fs.WalkDir(os.DirFS(m.Dir), ".", func(name string, e fs.DirEntry, err error) error { // it returns none
		full := filepath.Join(m.Dir, name)
		switch {
		case err != nil || name == ".":
		case e.IsDir() && isOutsideModule(e.Name()):
			return fs.SkipDir
		case e.IsDir():
			text, _ := os.ReadFile(filepath.Join(full, "go.mod")) // most have none
			if match := moduleLine.FindSubmatch(text); match != nil {
				if nested := (sources.Module{Path: string(match[1]), Dir: full}); !slices.Contains(inBuild, nested) {
					t.addModule(nested, inBuild)
				}
				return fs.SkipDir
			}
		case strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") && !isOutsideModule(e.Name()):
			t.addFile(full, path.Join(m.Path, path.Dir(name)), !slices.Contains(inBuild, m))
		}
		return nil
	})
}

// isOutsideModule reports whether the pattern ./... leaves out a file or a directory with this name.
func isOutsideModule(name string) bool {
	return name == "vendor" || name == "testdata" || name[0] == '.' || name[0] == '_'
}

func (t *tree) addFile(name, importPath string, isNested bool) {
	text, _ := t.in.Compiler.ReadFile(name) // a file that cannot be read or parsed is not compiled either
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ImportsOnly|parser.ParseComments)
	if err != nil || importPath == t.in.Raft {
		return
	}

	// Such a file is a program of its own, for go run.
	isIgnored := slices.ContainsFunc(file.Comments, func(c *ast.CommentGroup) bool {
		return c.List[0].Text == "//go:build ignore" || c.List[0].Text == "// +build ignore"
	})
	if isIgnored {
		importPath = name
	}

	p := t.packages[importPath]
	if p == nil {
		p = &treePackage{path: importPath}
		p.isAside = isNested || isIgnored || strings.HasPrefix(importPath, t.in.Raft+"/")
		t.packages[importPath] = p
	}
	p.files = append(p.files, &treeFile{name: name, text: text})
	for _, spec := range file.Imports {
		if imported := strings.Trim(spec.Path.Value, "\"`"); !slices.Contains(p.imports, imported) {
			p.imports = append(p.imports, imported)
			t.importers[imported] = append(t.importers[imported], importPath)
		}
	}
}

// distances returns 1 for the targets, 2 for the packages that import them, and so on.
func (t *tree) distances(targets []string) map[string]int {
	found := map[string]int{}
	for distance := 1; len(targets) > 0; distance++ {
		var next []string
		for _, path := range targets {
			if found[path] == 0 {
				found[path] = distance
				next = append(next, t.importers[path]...)
			}
		}
		targets = next
	}
	return found
}

func (t *tree) parse(p *treePackage) (syntax []*ast.File) {
	for _, file := range p.files {
		syntax = append(syntax, t.parseFile(file))
	}
	return syntax
}

func (t *tree) parseFile(f *treeFile) *ast.File {
	if f.syntax == nil {
		f.syntax, _ = parser.ParseFile(t.in.Source.Fset, f.name, f.text, parser.SkipObjectResolution) // a part will do
		t.parsed = append(t.parsed, f.syntax)
	}
	return f.syntax
}

// pathTo returns the nodes around one, from its parent to its file.
func (t *tree) pathTo(target ast.Node) (path []ast.Node) {
	for _, file := range t.parsed {
		if target.Pos() < file.FileStart || file.FileEnd <= target.Pos() {
			continue
		}
		ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
			if n == target {
				path = slices.Clone(stack)
			}
			return path == nil
		})
	}
	slices.Reverse(path)
	return path
}

// mentions reports whether code has an identifier with one of the names.
func mentions(code ast.Node, names ...string) bool {
	for n := range ast.Preorder(code) {
		if id, ok := n.(*ast.Ident); ok && slices.Contains(names, id.Name) {
			return true
		}
	}
	return false
}

// check type-checks a package. Errors are expected, since libraries outside the build are missing. They only leave
// holes in t.info.
func (t *tree) check(p *treePackage) {
	config := &types.Config{Importer: importer(t.importPackage), FakeImportC: true, Error: func(error) {}}
	_, _ = config.Check(p.path, t.in.Source.Fset, t.parse(p), t.info)
}

// importer implements types.Importer.
type importer func(path string) (*types.Package, error)

func (i importer) Import(path string) (*types.Package, error) { return i(path) }

// importPackage returns a package of the build, or else the declarations of one in the tree.
func (t *tree) importPackage(path string) (*types.Package, error) {
	pkg, err := t.in.Source.Importer.Import(path)
	p := t.packages[path]
	if err == nil || p == nil {
		return pkg, err
	}

	if p.declarations == nil {
		p.declarations = types.NewPackage(path, "")
		config := &types.Config{Importer: importer(t.importIndirect), FakeImportC: true, IgnoreFuncBodies: true,
			Error: func(error) {}}
		_ = types.NewChecker(config, t.in.Source.Fset, p.declarations, nil).Files(t.parse(p)) // as in check
	}
	return p.declarations, nil
}

// importIndirect is like importPackage, but outside the build it finds only the packages that can have raft's types.
func (t *tree) importIndirect(path string) (*types.Package, error) {
	if t.toRaft[path] == 0 {
		return t.in.Source.Importer.Import(path)
	}
	return t.importPackage(path)
}
