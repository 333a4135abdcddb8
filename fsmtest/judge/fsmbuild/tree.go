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

// sourceTree has all packages of the user's modules except raft, without tests, and with the files of all platforms. It
// exists to find the server's uses of raft: a server often imports the machine, and is then not in the build of the
// machine's tests. At first only imports are parsed. Packages are type-checked on demand, and nothing is compiled.
type sourceTree struct {
	in *gobuild.Inspection
	// packages has the packages by their import paths.
	packages map[string]*treePackage
	// importers has, for each import path, the paths of the tree's packages that import it directly.
	importers map[string][]string
	// raftDistance is the result of distances for raft: it is positive for a package that imports raft, directly or
	// not.
	raftDistance map[string]int
	// info has the types of the packages that check has type-checked.
	info *types.Info
	// parsed has the files that parseFile has parsed.
	parsed []*ast.File
}

// treePackage is a package of a sourceTree.
type treePackage struct {
	path    string
	files   []*treeFile
	imports []string
	// isAuxiliary is set for a package that is unlikely to be the server: it is in a nested module outside the build,
	// lies below raft's own package, or is a file with the build tag ignore.
	isAuxiliary bool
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

func newSourceTree(in *gobuild.Inspection) *sourceTree {
	t := &sourceTree{in: in, packages: map[string]*treePackage{}, importers: map[string][]string{},
		info: &types.Info{Uses: map[*ast.Ident]types.Object{}, Defs: map[*ast.Ident]types.Object{},
			Types: map[ast.Expr]types.TypeAndValue{}}}
	modules := modulesOf(in)
	for _, m := range modules {
		t.addModule(m, modules)
	}
	t.raftDistance = t.distances([]string{in.Raft})
	return t
}

var moduleLine = regexp.MustCompile(`(?m)^module\s+"?([^\s"]+)`)

// addModule adds the packages of a module, and of the nested modules that are not in the build.
func (t *sourceTree) addModule(m sources.Module, inBuild []sources.Module) {
	_ = fs.WalkDir(os.DirFS(m.Dir), ".", func(name string, e fs.DirEntry, err error) error { // the callback never fails
		full := filepath.Join(m.Dir, name)
		switch {
		case err != nil || name == ".":
		case e.IsDir() && isOutsideModule(e.Name()):
			return fs.SkipDir
		case e.IsDir():
			text, _ := os.ReadFile(filepath.Join(full, "go.mod")) // most directories have no go.mod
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

// addFile adds a file and its imports to the package with the import path. isNested says that its module is not in the
// build.
func (t *sourceTree) addFile(name, importPath string, isNested bool) {
	text, _ := t.in.Compiler.ReadFile(name) // a file that cannot be read or parsed is not compiled either
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ImportsOnly|parser.ParseComments)
	if err != nil || importPath == t.in.Raft {
		return
	}

	// A file with the build tag ignore is a program of its own, for go run. It becomes a package by itself.
	isIgnored := slices.ContainsFunc(file.Comments, func(c *ast.CommentGroup) bool {
		return c.List[0].Text == "//go:build ignore" || c.List[0].Text == "// +build ignore"
	})
	if isIgnored {
		importPath = name
	}

	p := t.packages[importPath]
	if p == nil {
		p = &treePackage{path: importPath}
		p.isAuxiliary = isNested || isIgnored || strings.HasPrefix(importPath, t.in.Raft+"/")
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

// distances maps the import paths in targets to 1, the packages that import them to 2, and so on.
func (t *sourceTree) distances(targets []string) map[string]int {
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

func (t *sourceTree) parse(p *treePackage) (syntax []*ast.File) {
	for _, file := range p.files {
		syntax = append(syntax, t.parseFile(file))
	}
	return syntax
}

func (t *sourceTree) parseFile(f *treeFile) *ast.File {
	if f.syntax == nil {
		// After an error, the partial syntax is good enough.
		f.syntax, _ = parser.ParseFile(t.in.Source.Fset, f.name, f.text, parser.SkipObjectResolution)
		t.parsed = append(t.parsed, f.syntax)
	}
	return f.syntax
}

// pathTo returns the nodes around target, from its parent to its file.
func (t *sourceTree) pathTo(target ast.Node) (path []ast.Node) {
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
func (t *sourceTree) check(p *treePackage) {
	config := &types.Config{Importer: importer(t.importPackage), FakeImportC: true, Error: func(error) {}}
	_, _ = config.Check(p.path, t.in.Source.Fset, t.parse(p), t.info)
}

// importer implements types.Importer.
type importer func(path string) (*types.Package, error)

func (i importer) Import(path string) (*types.Package, error) { return i(path) }

// importPackage returns a package of the build. For any other package of the tree, it type-checks only the
// declarations.
func (t *sourceTree) importPackage(path string) (*types.Package, error) {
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

// importIndirect is importPackage for the imports of such a package. Outside the build, it finds only the packages that
// import raft, since no other can have raft's types.
func (t *sourceTree) importIndirect(path string) (*types.Package, error) {
	if t.raftDistance[path] == 0 {
		return t.in.Source.Importer.Import(path)
	}
	return t.importPackage(path)
}
