package proposal

import (
	"context"
	"fmt"
	"go/ast"
	"go/token"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/fuzz/native/search/probe"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// This file builds the native search of a Go package: a test binary that remixes the calls of its unit tests, guided by
// coverage. native_run.go runs it, and package remix is the search itself.
//
//	buildSearch: source ─▶ a probe in each block ─▶ a test binary with package remix, and without the user's tests
//	Run:         Request ─▶ one process in the sandbox ─▶ its reports, or the sequence in which it has crashed
//
// Nothing that the search returns is a verdict: the caller replays it in the module.
//
// searchBinary.Run may be called from several goroutines.

// searchBinary is the absolute path of a compiled search.
type searchBinary string

// buildSearch compiles the search of p into the folder scratch, an absolute path. p must have testing/synctest.
func buildSearch(ctx context.Context, p *gobuild.Package, scratch string) (searchBinary, error) {
	blocks := 0
	files, err := native.Instrument(p, "search/probe", func(file *ast.File) (probes []native.Insertion) {
		for _, at := range blockStarts(file) {
			text := fmt.Sprintf("lockstep_probe.Hit(%d);", blocks%probe.Blocks)
			probes = append(probes, native.Insertion{At: at, Text: text})
			blocks++
		}
		return probes
	})
	if err != nil {
		return "", err
	}

	// The user's tests may set package variables, which a module would not have.
	for _, path := range gobuild.TestFiles(p.Root.Dir) {
		files[path] = nil
	}
	files[filepath.Join(p.Root.Dir, "lockstep_search_test.go")] = searchTestFile(p)
	native.AddOneofs(files, p, p.Root)

	binary := filepath.Join(scratch, "search.test")
	compiler, _ := p.PatchedCompiler(ctx) // without the patch, the recording is known to vary too
	return searchBinary(binary), compiler.Compile(ctx, gobuild.TestBuild{Dir: p.Root.Dir, Files: files, Binary: binary})
}

// blockStarts returns the positions in a file at which a list of statements begins.
func blockStarts(file *ast.File) (starts []token.Pos) {
	if ast.IsGenerated(file) {
		return nil
	}

	// The body of a switch or a select holds only clauses, so its probes go into the clauses.
	hasClauses := map[*ast.BlockStmt]bool{}
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.SwitchStmt:
			hasClauses[n.Body] = true
		case *ast.TypeSwitchStmt:
			hasClauses[n.Body] = true
		case *ast.SelectStmt:
			hasClauses[n.Body] = true
		case *ast.CaseClause:
			starts = append(starts, n.Colon+1)
		case *ast.CommClause:
			starts = append(starts, n.Colon+1)
		case *ast.BlockStmt:
			if !hasClauses[n] {
				starts = append(starts, n.Lbrace+1)
			}
		}
	}
	return starts
}

// searchTestFile returns the test that runs the search. testing/synctest works only in a test.
func searchTestFile(p *gobuild.Package) []byte {
	methods := map[string]string{}
	for name, fn := range p.Methods {
		methods[name] = fn.Name()
	}
	return fmt.Appendf(nil, searchTestTemplate, gobuild.LanguageVersion, p.Root.Types.Name(), p.Root.Types.Path(),
		native.SupportPath(p, "search/remix"), p.OmitsOptions, methods)
}

const searchTestTemplate = `%spackage %s_test

import (
	"testing"

	user %q
	%q
)

func TestSearch(t *testing.T) {
	remix.Main(t, remix.Program{New: user.New, Options: %t, Methods: %#v})
}
`
