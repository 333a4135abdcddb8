package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	modulePath = "github.com/lockstep-raft/lockstep/"
	// scriptPackage is the import path of testscript. Tests that use it are always selected, because a script can skip
	// itself or depend on -short.
	scriptPackage = "github.com/rogpeppe/go-internal/testscript"
	// maySkip is the pseudo-name that stands for testing.Short and the Skip methods in a graph.
	maySkip = "may skip"
)

var testName = regexp.MustCompile(`^(Test|Example|Fuzz)`)

// graph maps the name of each top-level declaration to the names that it uses.
type graph map[string][]string

// reaches reports whether a chain of uses leads from a name to maySkip.
func (g graph) reaches(name string) bool {
	seen := map[string]bool{}
	var visit func(string) bool
	visit = func(name string) bool {
		if seen[name] {
			return false
		}
		seen[name] = true
		return name == maySkip || slices.ContainsFunc(g[name], visit)
	}
	return visit(name)
}

// selector analyzes the packages of the module in root.
type selector struct {
	root    string
	helpers map[string]bool // by import path: whether the package's non-test code may skip
}

func newSelector(root string) *selector {
	return &selector{root: root, helpers: map[string]bool{scriptPackage: true}}
}

// tests returns the selected tests of a package, sorted.
func (s *selector) tests(dir string) ([]string, error) {
	g, err := s.load(dir, true)
	if err != nil {
		return nil, err
	}
	own, err := s.skips(modulePath + path.Clean(dir))
	if err != nil {
		return nil, err
	}
	all := own || g.reaches("TestMain") || g.reaches("init")
	return slices.DeleteFunc(slices.Sorted(maps.Keys(g)), func(name string) bool {
		return !testName.MatchString(name) || name == "TestMain" || !all && !g.reaches(name)
	}), nil
}

// skips reports whether an imported package may skip the test that uses it.
func (s *selector) skips(importPath string) (bool, error) {
	dir, local := strings.CutPrefix(importPath, modulePath)
	if skips, known := s.helpers[importPath]; known || !local {
		return skips, nil
	}
	// Record a result first, to end import cycles: a generator file with its own build tag may import the package in
	// its directory.
	s.helpers[importPath] = false
	g, err := s.load(dir, false)
	for _, uses := range g {
		if slices.Contains(uses, maySkip) {
			s.helpers[importPath] = true
		}
	}
	return s.helpers[importPath], err
}

// load returns the graph of a directory's test files if tests is true, and otherwise of its other Go files.
func (s *selector) load(dir string, tests bool) (graph, error) {
	entries, err := os.ReadDir(filepath.Join(s.root, dir))
	if err != nil {
		return nil, err
	}
	g := graph{}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), ".go") || strings.HasSuffix(e.Name(), "_test.go") != tests {
			continue
		}
		name := filepath.Join(s.root, dir, e.Name())
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		helpers, err := s.skippingImports(file)
		if err != nil {
			return nil, err
		}
		for _, decl := range file.Decls {
			used := uses(decl, helpers)
			for _, name := range declared(decl) {
				g[name] = append(g[name], used...)
			}
		}
	}
	return g, nil
}

// skippingImports returns the names under which a file imports packages that may skip.
func (s *selector) skippingImports(file *ast.File) (names []string, err error) {
	for _, spec := range file.Imports {
		importPath := strings.Trim(spec.Path.Value, `"`)
		switch skips, err := s.skips(importPath); {
		case err != nil:
			return nil, err
		case skips && spec.Name != nil:
			names = append(names, spec.Name.Name)
		case skips:
			names = append(names, path.Base(importPath))
		}
	}
	return names, nil
}

// declared returns the names through which code can reach a declaration. For a method, that includes the name of its
// receiver's type, since the method may be called through an interface.
func declared(decl ast.Decl) (names []string) {
	ast.Inspect(decl, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if names = append(names, n.Name.Name); n.Recv != nil {
				names = append(names, uses(n.Recv.List[0].Type, nil)...)
			}
		case *ast.ValueSpec:
			for _, name := range n.Names {
				names = append(names, name.Name)
			}
		case *ast.TypeSpec:
			names = append(names, n.Name.Name)
		default:
			return true
		}
		return false
	})
	return slices.DeleteFunc(names, func(name string) bool { return name == "_" })
}

// uses returns the identifiers in a node. It adds maySkip if the node uses testing.Short, a Skip method, or a package
// named in helpers, which lists the imports that may skip a test.
func uses(node ast.Node, helpers []string) (names []string) {
	ast.Inspect(node, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			names = append(names, n.Name)
		case *ast.CallExpr:
			if f, ok := n.Fun.(*ast.SelectorExpr); ok && slices.Contains([]string{"Skip", "Skipf", "SkipNow"}, f.Sel.Name) {
				names = append(names, maySkip)
			}
		case *ast.SelectorExpr:
			x, ok := n.X.(*ast.Ident)
			if ok && (x.Name == "testing" && n.Sel.Name == "Short" || slices.Contains(helpers, x.Name)) {
				names = append(names, maySkip)
			}
		}
		return true
	})
	return names
}
