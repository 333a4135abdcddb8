package lockstep_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"golang.org/x/tools/go/packages"
)

// TestPackagesForOthersBuildEverywhere: the packages for other people's programs, with their own tests, pass the compiler's type checks on six
// platforms. They consist of the same files on each, so go vet on one has read them all. `make platforms` also vets and links them for each.
func TestPackagesForOthersBuildEverywhere(t *testing.T) {
	if testing.Short() {
		t.Skip("reads the standard library once for each platform")
	}
	t.Parallel()
	root, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	set, parse := token.NewFileSet(), once(declarationsOf(root))
	for _, folder := range []string{"fsmtest", "raftguard"} {
		files := map[string]string{} // left out by build constraints, by package
		for _, platform := range strings.Fields("linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64 windows/arm64") {
			system, processor, _ := strings.Cut(platform, "/")
			loaded, err := packages.Load(&packages.Config{
				Mode: packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps | packages.NeedTypes |
					packages.NeedSyntax | packages.NeedCompiledGoFiles | packages.NeedTypesSizes,
				Dir:   folder,
				Env:   append(os.Environ(), "GOOS="+system, "GOARCH="+processor, "CGO_ENABLED=0", "GOPROXY=off"),
				Tests: true, Fset: set, ParseFile: parse,
			}, "./...")
			if err != nil || len(loaded) == 0 {
				t.Fatalf("%s on %s: %d packages, %v", folder, platform, len(loaded), err)
			}
			for _, p := range loaded {
				for _, err := range p.Errors {
					t.Errorf("%s on %s: %v", p.PkgPath, platform, err)
				}
				have := strings.Join(p.IgnoredFiles, " ")
				if want, ok := files[p.ID]; ok && have != want {
					t.Errorf("%s leaves out %q on %s, and %q elsewhere", p.ID, have, platform, want)
				}
				files[p.ID] = have
			}
		}
	}
}

type parseFunc = func(*token.FileSet, string, []byte) (*ast.File, error)

// once parses each file one time for all platforms.
func once(parse parseFunc) parseFunc {
	var parsed sync.Map
	return func(set *token.FileSet, name string, source []byte) (*ast.File, error) {
		if file, ok := parsed.Load(name); ok {
			return file.(*ast.File), nil
		}
		file, err := parse(set, name, source)
		if err == nil {
			parsed.Store(name, file)
		}
		return file, err
	}
}

// declarationsOf parses what lies outside a folder without the bodies of functions: what others declare is all that counts there.
func declarationsOf(own string) parseFunc {
	return func(set *token.FileSet, name string, source []byte) (*ast.File, error) {
		file, err := parser.ParseFile(set, name, source, parser.AllErrors|parser.SkipObjectResolution)
		if err != nil || strings.HasPrefix(name, own) || !strings.HasSuffix(name, ".go") { // the tests' main function has another ending
			return file, err
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok {
				f.Body = nil
			}
		}
		return file, nil
	}
}
