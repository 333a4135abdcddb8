package record

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-raft/lockstep/internal/gopackage"
	"github.com/lockstep-raft/lockstep/internal/gopackage/native"
	"github.com/lockstep-raft/lockstep/internal/gopackage/native/record/tap"
	"github.com/lockstep-raft/lockstep/internal/gopackage/native/wire"
)

// Recording holds the calls of a program's unit tests.
type Recording struct {
	// Sequences has the calls on each state that a test has made. No two are the same.
	Sequences [][]wire.Call
	// Tests counts the test functions that have made calls.
	Tests int
	// Called has the methods that they have called, and whether a call has succeeded.
	Called map[string]bool
	// Problems are clauses about calls that may be missing, such as "TestServe may not open a socket".
	Problems []string
}

const (
	// A test is killed after testTime, and no further test of a package begins after packageTime.
	testTime, packageTime = 5 * time.Second, time.Minute
	// concurrency is the number of tests at a time. Slow tests mostly wait, so it does not depend on the CPUs.
	concurrency = 4
)

// recorder holds the state of one call to Tests.
type recorder struct {
	Recording
	// logs has the sequences of each test.
	logs [][][]wire.Call
}

// HasTests reports whether there are test files that may call the program.
func HasTests(p *gopackage.Package) bool { return len(newInstrumenter(p).testedPackages()) > 0 }

// Tests records the tests of p, and those of the packages in its module whose types the state embeds. scratch is the
// absolute path of a folder for its files.
func Tests(ctx context.Context, p *gopackage.Package, scratch string) (*Recording, error) {
	in := newInstrumenter(p)
	files, err := native.Instrument(p, tapFolder, in.edit)
	if err != nil {
		return nil, err
	}
	files[native.SupportFile(p, tapFolder, "start.go")] = []byte("package tap\n\nfunc init() { Start() }\n")

	r := &recorder{Recording: Recording{Called: map[string]bool{}}}
	for i, own := range in.testedPackages() {
		s := &testSource{Package: p, build: gopackage.TestBuild{Dir: own.Dir, Files: maps.Clone(files),
			Binary: filepath.Join(scratch, fmt.Sprint("record-", i, ".test"))}}
		native.AddOneofs(s.build.Files, p, own)

		names, err := r.prepare(ctx, s)
		if output, failed := errors.AsType[gopackage.CompileError](err); failed {
			r.problem("the tests of %s do not compile (%v)", own.Types.Name(), output)
			continue
		}
		if err == nil {
			err = r.runAll(ctx, s, names)
		}
		if err != nil {
			return nil, err
		}
	}

	r.choose()
	return &r.Recording, nil
}

func (r *recorder) problem(format string, args ...any) {
	r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
}

// prepare builds the test binary, and returns the names of its tests.
func (r *recorder) prepare(ctx context.Context, s *testSource) ([]string, error) {
	usesClusters := s.read()
	skipped, err := s.compile(ctx)
	if err != nil {
		return nil, err
	}
	if usesClusters {
		r.problem("tests that use clustertest or do not compile were left out")
	} else if skipped != "" {
		r.problem("some tests do not compile (%s)", skipped)
	}

	names, failure, err := r.list(ctx, s)
	if len(names) > 0 || err != nil {
		return names, err
	}

	// TestMain may need a database, or end quietly without one, although most tests do not.
	isSetup := func(n ast.Node) bool {
		d, ok := n.(*ast.FuncDecl)
		return ok && d.Recv == nil && (d.Name.Name == "TestMain" || d.Name.Name == "init" && failure != "")
	}
	if s.removeAll(isSetup) {
		if _, err := s.compile(ctx); err != nil {
			return nil, err
		}
		if names, failure, err = r.list(ctx, s); len(names) > 0 {
			r.problem("the tests start only without their TestMain or init")
		}
	}
	if len(names) == 0 && failure != "" {
		r.problem("the start of the tests %s", failure)
	}
	return names, err
}

func (r *recorder) process(s *testSource, arg string) native.Process {
	return native.Process{Binary: s.build.Binary, Args: []string{arg}, Timeout: testTime,
		Inputs:  map[string][]byte{tap.DirFile: []byte(s.build.Dir)},
		Outputs: map[string]int64{wire.LogFile: wire.MaxLogBytes}}
}

// testName matches a line of -test.list, but no benchmark. A fuzz test runs its seed corpus.
var testName = regexp.MustCompile(`(?m)^(Test|Example|Fuzz)[\pL\pN_]*$`)

// list returns the names of the tests in the binary, and native.Exit.Failure.
func (r *recorder) list(ctx context.Context, s *testSource) (names []string, failure string, _ error) {
	if _, err := os.Stat(s.build.Binary); err != nil { // no test file is left
		return nil, "", nil
	}

	var output native.TailBuffer
	p := r.process(s, "-test.list=.")
	p.Output = &output
	exit, err := p.Run(ctx)

	// The package and its external tests may use the same name.
	names = testName.FindAllString(string(output.Bytes), -1)
	slices.Sort(names)
	return slices.Compact(names), exit.Failure(), err
}

// maxReadBytes limits the logs of one package, which are in memory until choose has run.
const maxReadBytes = 64 << 20

// runAll runs each test in a process of its own, so that none can end another or change its package variables.
func (r *recorder) runAll(ctx context.Context, s *testSource, names []string) error {
	var read atomic.Int64
	began := time.Now()
	isSpent := func() bool { return read.Load() > maxReadBytes || time.Since(began) > packageTime }

	exits, started := make([]native.Exit, len(names)), 0
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrency)
	for ; started < len(names) && !isSpent() && ctx.Err() == nil; started++ {
		name, exit := names[started], &exits[started]
		group.Go(func() (err error) {
			*exit, err = r.process(s, "-test.run=^"+name+"$").Run(ctx)
			read.Add(int64(len(exit.Files[wire.LogFile])))
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}

	if started < len(names) {
		r.problem("%d of %d tests did not run within the limits", len(names)-started, len(names))
	}
	for i, exit := range exits[:started] {
		if failure := exit.Failure(); failure != "" {
			r.problem("%s %s", names[i], failure)
		}
		r.add(wire.ParseLog(exit.Files[wire.LogFile]))
	}
	return nil
}
