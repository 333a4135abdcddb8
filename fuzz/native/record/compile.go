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

// testSource holds the test files of one package, from which the parts that cannot run are removed.
type testSource struct {
	compiler *gobuild.Compiler
	build    gobuild.TestBuild
	// process describes a run of the binary, apart from its path, its arguments and its output.
	process native.Process
	// isControlled is set if the binary follows stdlib.RecordedTestVariable.
	isControlled bool
	// paths are the user's test files. Their contents are in build.Files.
	paths []string
	// needed, unless it is nil, matches the declarations without which the binary is useless.
	needed *regexp.Regexp
	// startOutput is what the binary has printed if it could not list its tests.
	startOutput []byte
	// withSetup, unless it is "", is the binary from before the setup was removed. It starts only in a copy of the
	// package's directory.
	withSetup string
}

const (
	// Removing a declaration breaks its users, and leaves imports unused, so it takes some rounds. After
	// declarationRounds, whole files go.
	declarationRounds, maxRounds = 12, 20
	// clustertestPath is the end of an import path. Such tests start the go command and take long to build, and their
	// calls go to a module.
	clustertestPath = "lockstep/clustertest"
)

// read loads the test files. It reports whether one of them uses package clustertest.
func (s *testSource) read() (usesClusters bool) {
	for _, path := range s.compiler.TestFiles(s.build.Dir) {
		text := slices.Clone(s.build.Files[path]) // it may be instrumented
		if text == nil {
			text, _ = s.compiler.ReadFile(path)
		}
		s.build.Files[path] = text // which hides a file that cannot be read
		if text != nil {
			s.paths = append(s.paths, path)
		}
	}

	return s.removeAll(func(n ast.Node) bool {
		spec, ok := n.(*ast.ImportSpec)
		return ok && strings.HasSuffix(spec.Path.Value, clustertestPath+`"`)
	})
}

// compile builds the binary, without the declarations that have errors. It returns the first of those errors, or "".
func (s *testSource) compile(ctx context.Context) (skipped string, _ error) {
	_ = os.Remove(s.build.Binary) // an earlier one would stay if no test is left
	needed := s.countNeeded()
	var first gobuild.CompileError
	for round := 0; ; round++ {
		err := s.compiler.Compile(ctx, s.build)
		output, failed := errors.AsType[gobuild.CompileError](err)
		if !failed || round == maxRounds || !s.removeErrors(string(output), round >= declarationRounds) {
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

// removeErrors removes what the output of the go command blames, and reports whether there was anything.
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

// removeSetup removes what may have kept the tests from starting, and reports whether there was anything. output is
// that of their process.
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

// keepSetup sets withSetup if the binary starts in a copy of the package's directory, and then returns its tests.
func (s *testSource) keepSetup(ctx context.Context) ([]string, error) {
	inCopy := *s
	inCopy.process.InCopy = true
	listed, err := inCopy.run(ctx, "-test.list=.")
	if err != nil || listed.testNames() == nil {
		return nil, err
	}
	s.withSetup = s.build.Binary + ".setup"
	return listed.testNames(), os.Rename(s.build.Binary, s.withSetup)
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

// removeLines removes the declarations that have one of the lines, and reports whether there were any.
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

// removeUnparsable removes the declarations with syntax errors, and reports whether there were any. The parser blames a
// missing brace on a later one, so they are told apart by their indentation.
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

// declarations returns the parts of a file that can be removed by themselves. It returns nil for a syntax error.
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
