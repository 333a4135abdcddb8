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

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/sources"
	"github.com/lockstep-raft/lockstep/internal/gobuild"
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
}

// treePackage is a package of a tree.
type treePackage struct {
	path           string
	files, imports []string
	// isAside is set in a nested module, below raft's own package, and for a file with the build tag ignore.
	isAside bool
	// mentionsFact is set if the text of a file has one of factNames.
	mentionsFact bool

	// These cache the results of parse and check.
	syntax  []*ast.File
	checked *types.Package
}

func newTree(in *gobuild.Inspection) *tree {
	t := &tree{in: in, packages: map[string]*treePackage{}, importers: map[string][]string{},
		info: &types.Info{Uses: map[*ast.Ident]types.Object{}, Types: map[ast.Expr]types.TypeAndValue{}}}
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
	p.files = append(p.files, name)
	for _, word := range factNames {
		p.mentionsFact = p.mentionsFact || bytes.Contains(text, []byte(word))
	}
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

// parse returns the syntax of a package, without the bodies of the functions that can show no fact.
func (t *tree) parse(p *treePackage) []*ast.File {
	for _, name := range p.files[len(p.syntax):] {
		text, _ := t.in.Compiler.ReadFile(name)                                                // addFile has read it
		file, _ := parser.ParseFile(t.in.Source.Fset, name, text, parser.SkipObjectResolution) // a part will do
		for _, decl := range file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && !mentions(fn, factNames...) && !mentions(fn, "NewRaft") {
				fn.Body = nil
			}
		}
		p.syntax = append(p.syntax, file)
	}
	return p.syntax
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

// check type-checks a package once. Errors are expected, since libraries outside the build are missing. They only
// leave holes in t.info.
func (t *tree) check(p *treePackage) *types.Package {
	if p.checked == nil {
		p.checked = types.NewPackage(p.path, "")
		config := &types.Config{Importer: t, FakeImportC: true, Error: func(error) {}}
		_ = types.NewChecker(config, t.in.Source.Fset, p.checked, t.info).Files(t.parse(p))
	}
	return p.checked
}

// Import implements types.Importer. Outside the build, it finds only the packages that can have raft's types.
func (t *tree) Import(path string) (*types.Package, error) {
	pkg, err := t.in.Source.Importer.Import(path)
	if p := t.packages[path]; err != nil && p != nil && t.toRaft[path] > 0 {
		return t.check(p), nil
	}
	return pkg, err
}
