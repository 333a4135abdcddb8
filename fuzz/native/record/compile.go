package record

import (
	"context"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// testSource builds the test binary of one package. Tests that do not compile, or that cannot start in the sandbox,
// must not cost the calls of the others. So testSource blanks out the offending declarations in its overlay, and builds
// again.
type testSource struct {
	compiler *gobuild.Compiler
	build    gobuild.TestBuild
	// process describes a run of the binary, apart from its path, its arguments and its output.
	process native.Process
	// isControlled is set if the binary has the patched standard library, in which stdlib.RecordedTestVariable fixes
	// the clock, random numbers and map order.
	isControlled bool
	// paths are the user's test files. Their contents are in build.Files.
	paths []string
	// needed, unless it is nil, matches the declarations without which the binary is useless, and which must not be
	// removed.
	needed *regexp.Regexp
	// startOutput is what the binary has printed if it could not list its tests.
	startOutput []byte
	// binaryWithSetup, unless it is "", is the path of the binary from before removeSetup. That binary starts only in a
	// writable copy of the package's directory.
	binaryWithSetup string
}

const (
	// declarationAttempts is the number of compilations after which errors remove whole files, and no longer single
	// declarations. It takes several, since a removal breaks the declaration's users and leaves imports unused.
	declarationAttempts = 12
	// maxCompileAttempts limits the compilations that follow a removal.
	maxCompileAttempts = 20
	// clustertestPath is the end of the import path of package clustertest. Tests that use it are removed: they start
	// the go command, take long to build, and make their calls to a module.
	clustertestPath = "lockstep/clustertest"
)

// read loads the test files into the overlay, and removes their imports of package clustertest, so that the tests which
// use it no longer compile. It reports whether there was such an import.
func (s *testSource) read() (usesClusters bool) {
	for _, path := range s.compiler.TestFiles(s.build.Dir) {
		text := slices.Clone(s.build.Files[path]) // it may be instrumented
		if text == nil {
			text, _ = s.compiler.ReadFile(path)
		}
		s.build.Files[path] = text // nil hides a file that cannot be read
		if text != nil {
			s.paths = append(s.paths, path)
		}
	}

	return s.removeAll(func(n ast.Node) bool {
		spec, ok := n.(*ast.ImportSpec)
		return ok && strings.HasSuffix(spec.Path.Value, clustertestPath+`"`)
	})
}

// compile builds the binary, and removes declarations with errors until it succeeds. skipped is the error that caused
// the first removal, or "". compile fails if it would remove a declaration that is needed.
func (s *testSource) compile(ctx context.Context) (skipped string, _ error) {
	_ = os.Remove(s.build.Binary) // an earlier binary would stay if no test is left
	needed := s.countNeeded()
	var first gobuild.CompileError
	for attempt := 0; ; attempt++ {
		err := s.compiler.Compile(ctx, s.build)
		output, failed := errors.AsType[gobuild.CompileError](err)
		if !failed || attempt == maxCompileAttempts ||
			!s.removeErrors(string(output), attempt >= declarationAttempts) {
			return skipped, err
		}

		// The first errors have the cause. Later ones follow from the removals.
		if skipped == "" {
			skipped = output.Error()
			first = output
		}
		if s.countNeeded() < needed {
			return skipped, first
		}
	}
}

// countNeeded counts the lines that match needed. A parser would miss those after a syntax error.
func (s *testSource) countNeeded() (n int) {
	if s.needed == nil {
		return 0
	}
	for _, path := range s.paths {
		n += len(s.needed.FindAllIndex(s.build.Files[path], -1))
	}
	return n
}

var (
	// errorPosition matches the file and the line of an error.
	errorPosition = regexp.MustCompile(`(?m)^(\S.*?_test\.go):(\d+)`)
	// errorFile matches a test file that the go command names without a line, as for a wrong package clause.
	errorFile = regexp.MustCompile(`[^\s(]+_test\.go`)
)

// removeErrors removes the declarations at which the go command's output reports errors, and reports whether it removed
// anything. It removes a whole file if wholeFiles is set, or if it finds no such declaration in that file.
func (s *testSource) removeErrors(output string, wholeFiles bool) (removed bool) {
	lines := map[string][]int{}
	for _, match := range errorPosition.FindAllStringSubmatch(output, -1) {
		name := filepath.Base(match[1])
		line, _ := strconv.Atoi(match[2]) // it has only digits
		lines[name] = append(lines[name], line)
	}
	if len(lines) == 0 {
		lines[filepath.Base(errorFile.FindString(output))] = nil
	}

	for _, path := range s.paths {
		at, blamed := lines[filepath.Base(path)]
		if text := s.build.Files[path]; blamed && text != nil {
			if wholeFiles || !removeLines(text, at) {
				s.build.Files[path] = nil
			}
			removed = true
		}
	}
	return removed
}

// stackPosition matches a line of a test file in a stack trace.
var stackPosition = regexp.MustCompile(`(?m)^\t(.*_test\.go:\d+)`)

// removeSetup removes one piece of code that may have kept the tests from starting, and reports whether it found any.
// output is that of the failed process. If it has a stack trace, the outermost declaration in a test file goes.
// Otherwise TestMain goes, or else all init functions.
func (s *testSource) removeSetup(output []byte) bool {
	if stack := stackPosition.FindAllSubmatch(output, -1); stack != nil {
		return s.removeErrors(string(stack[len(stack)-1][1]), false)
	}

	named := func(name string) func(ast.Node) bool {
		return func(n ast.Node) bool {
			d, ok := n.(*ast.FuncDecl)
			return ok && d.Recv == nil && d.Name.Name == name
		}
	}
	return s.removeAll(named("TestMain")) || s.removeAll(named("init"))
}

// keepSetup tries the current binary in a writable copy of the package's directory. If it starts there, keepSetup saves
// it as binaryWithSetup, and returns the names of its tests.
func (s *testSource) keepSetup(ctx context.Context) ([]string, error) {
	inCopy := *s
	inCopy.process.InCopy = true
	listed, err := inCopy.run(ctx, "-test.list=.")
	if err != nil || listed.testNames() == nil {
		return nil, err
	}
	s.binaryWithSetup = s.build.Binary + ".setup"
	return listed.testNames(), os.Rename(s.build.Binary, s.binaryWithSetup)
}

// removeAll removes the functions and specs that match from all files, and reports whether there were any.
func (s *testSource) removeAll(matches func(ast.Node) bool) (removed bool) {
	for _, path := range s.paths {
		text := s.build.Files[path]
		file, nodes := declarations(text)
		for _, n := range nodes {
			d, isGroup := n.(*ast.GenDecl)
			if matches(n) || isGroup && matches(d.Specs[0]) {
				blank(text[file.Offset(n.Pos()):file.Offset(n.End())])
				removed = true
			}
		}
	}
	return removed
}

// removeLines blanks out the declarations that contain one of the lines, and reports whether there were any.
func removeLines(text []byte, lines []int) (removed bool) {
	file, nodes := declarations(text)
	if file == nil {
		return len(lines) > 0 && removeUnparsable(text)
	}

	for _, n := range nodes {
		within := func(line int) bool { return file.Line(n.Pos()) <= line && line <= file.Line(n.End()) }
		if slices.ContainsFunc(lines, within) {
			blank(text[file.Offset(n.Pos()):file.Offset(n.End())])
			removed = true
		}
	}
	return removed
}

var declarationStart = regexp.MustCompile(`(?m)^(func|var|type|const) `)

// removeUnparsable blanks out the declarations with syntax errors, and reports whether there were any. The parser would
// blame a missing brace on a later declaration. So this splits the text at unindented keywords, and parses each piece
// by itself.
func removeUnparsable(text []byte) (removed bool) {
	end := len(text)
	for _, match := range slices.Backward(declarationStart.FindAllIndex(text, -1)) {
		declaration := text[match[0]:end]
		if file, _ := declarations(append([]byte("package p\n"), declaration...)); file == nil {
			blank(declaration)
			removed = true
		}
		end = match[0]
	}
	return removed
}

// declarations parses a file, and returns the nodes that can be removed individually: its declarations, and the specs
// of a parenthesized group. It returns nil after a syntax error.
func declarations(text []byte) (_ *token.File, nodes []ast.Node) {
	fset := token.NewFileSet()
	syntax, err := parser.ParseFile(fset, "", text, parser.SkipObjectResolution)
	if err != nil {
		return nil, nil
	}

	for _, d := range syntax.Decls {
		group, ok := d.(*ast.GenDecl)
		if !ok || !group.Lparen.IsValid() {
			nodes = append(nodes, d)
			continue
		}
		for _, spec := range group.Specs {
			nodes = append(nodes, spec)
		}
	}
	return fset.File(syntax.Package), nodes
}

// blank overwrites text with spaces, so that all other code keeps its position.
func blank(text []byte) {
	for i, b := range text {
		if b != '\n' {
			text[i] = ' '
		}
	}
}
