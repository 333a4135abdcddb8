package gotest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/build"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// NativeTest is a plain Go test that plays a Scenario. It belongs in the program's package, and imports only the
// standard library and the packages of the arguments' types.
type NativeTest struct {
	// File is a file name that the package's directory does not have yet.
	File string
	// Func is the name of the test function.
	Func   string
	Source []byte
	// Failed counts the runs in which the test has failed as the scenario does. That need not be all of them, since the
	// order of maps and random numbers differ between native runs.
	Failed int
	// Runs counts all runs.
	Runs int
	// Denied is an action that the sandbox has denied, or "". Such a run does not count as Failed, since the denial may
	// have caused its failure.
	Denied string
	// NotRun is the reason why the test has not run at all, or "".
	NotRun string
}

const (
	// testRuns is the most runs of a test.
	testRuns = 20
	// testTimeout limits one run.
	testTimeout = 10 * time.Second
	// allRunsTimeout is the time after which no further run begins.
	allRunsTimeout = 20 * time.Second
)

// WriteTest writes a test for a scenario of the package in dir, compiles it for the host and runs it in a sandbox.
// It changes nothing in dir. The error says why there is no test, as the end of a sentence.
func WriteTest(ctx context.Context, dir string, flags gobuild.Flags, scenario Scenario) (*NativeTest, error) {
	scratch, err := os.MkdirTemp("", "lockstep-test-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(scratch)
	if scratch, err = filepath.Abs(scratch); err != nil { // the go command runs in another directory
		return nil, err
	}

	var test *NativeTest
	err = gobuild.Open(ctx, dir, flags, func(ctx context.Context, pkg *gobuild.Package) (err error) {
		r := &testRunner{pkg: pkg, scenario: &scenario, scratch: scratch, ownTests: gobuild.TestFiles(pkg.Root.Dir)}
		test, err = r.writeAndRun(ctx)
		return err
	})
	return test, err
}

// runSandboxed is replaced by tests.
var runSandboxed = sandbox.Run

// testRunner compiles and runs one test.
type testRunner struct {
	pkg      *gobuild.Package
	scenario *Scenario
	scratch  string
	// ownTests are the paths of the user's test files.
	ownTests []string
}

// writeAndRun writes, compiles and runs the test. It does so twice if the test must tolerate blocked goroutines.
func (r *testRunner) writeAndRun(ctx context.Context) (*NativeTest, error) {
	test := r.newTest()
	style := testStyle{name: test.Func}

	for {
		var err error
		if test.Source, err = writeTest(r.pkg, r.scenario, style); err != nil {
			return nil, err
		}
		if err := r.compile(ctx, test); err != nil {
			return nil, err
		}

		first, err := r.run(ctx, test)
		unavailable := errors.Is(err, sandbox.ErrUnavailable)
		if err != nil && !unavailable {
			return nil, err
		}

		// testing/synctest panics if a goroutine of the program, or of a library, outlives the test. Only a run shows
		// whether one does. If the test cannot run, assume so for any program that may start one.
		mayLeave := unavailable && mayWait(r.pkg) || bytes.Contains(first.failure, []byte(blockedGoroutines))
		if mayLeave && !style.leavesGoroutines {
			style.leavesGoroutines = true
			continue
		}

		if unavailable {
			test.NotRun = err.Error()
			return test, nil
		}
		return test, r.countFailures(ctx, test, first)
	}
}

// newTest returns a test without source, whose file and function names are new to the package. The names describe the
// failure, as in TestBalanced for InvariantBalanced, TestPanicInPay or TestDeterministicPay.
func (r *testRunner) newTest() *NativeTest {
	name, prefix := r.scenario.Property, ""
	if name == "" && len(r.scenario.Calls) > 0 {
		name, prefix = r.scenario.Calls[len(r.scenario.Calls)-1].Method, "PanicIn"
	}
	subject := "Failure"
	if fn := r.pkg.Methods[name]; fn != nil {
		subject = fn.Name()
		if rest := strings.TrimPrefix(subject, "Invariant"); prefix == "" && rest != "" && rest[0] < 'a' {
			subject = strings.TrimPrefix(rest, "_")
		}
	}

	if c := r.scenario.Comparison; c != nil && c.Restore {
		prefix, subject = "", "Restore"
	} else if c != nil && name == "" {
		prefix, subject = "Deterministic", "New"
	} else if c != nil {
		prefix = "Deterministic"
	}

	var existing []byte
	for _, path := range r.ownTests {
		text, _ := os.ReadFile(path) // the go command reports an unreadable file
		existing = append(existing, text...)
	}

	for n, suffix := 1, ""; ; n, suffix = n+1, strconv.Itoa(n+1) {
		stem := prefix + subject + suffix
		test := &NativeTest{File: codec.SnakeCase(stem) + "_test.go", Func: "Test" + stem}
		isTaken := bytes.Contains(existing, []byte("func "+test.Func+"(")) ||
			r.pkg.Root.Types.Scope().Lookup(test.Func) != nil
		exists := slices.Contains(r.ownTests, filepath.Join(r.pkg.Root.Dir, test.File))
		if !isTaken && !exists && isForAllPlatforms(test.File) {
			return test
		}
	}
}

// isForAllPlatforms reports whether a file's name has no suffix such as _linux, which would be a build constraint.
func isForAllPlatforms(name string) bool {
	nowhere := build.Context{GOOS: "none", GOARCH: "none", Compiler: "gc",
		OpenFile: func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("package p")), nil }}
	matches, _ := nowhere.MatchFile("", name)
	return matches
}

func (r *testRunner) binary() string { return filepath.Join(r.scratch, "native.test") }

// compile builds the test for the host. The user's own tests are left out: they may be slow to build, or not compile.
func (r *testRunner) compile(ctx context.Context, test *NativeTest) error {
	files := map[string][]byte{filepath.Join(r.pkg.Root.Dir, test.File): test.Source}
	for _, path := range r.ownTests {
		files[path] = nil
	}

	err := r.pkg.CompileTest(ctx, gobuild.TestBuild{Dir: r.pkg.Root.Dir, Files: files, Binary: r.binary()})
	if _, ok := errors.AsType[gobuild.CompileError](err); ok {
		return fmt.Errorf("it would not compile for this machine: %w", err)
	}
	if err != nil {
		return err
	}

	if _, err := os.Stat(r.binary()); err != nil { // the file's build constraint has excluded it
		return errors.New("it needs Go 1.27 or newer")
	}
	return nil
}

// testRun is the result of one run.
type testRun struct {
	// failure is the output of a run that has failed, or nil.
	failure []byte
	// denied is the first action that the sandbox has denied, or "".
	denied string
}

// run runs the test once, in a process and a folder of its own: a panic ends it, and package variables and files must
// begin anew. The user has not asked for the run, and its arguments are generated, so it never runs without a sandbox.
func (r *testRunner) run(ctx context.Context, test *NativeTest) (testRun, error) {
	dir, err := os.MkdirTemp(r.scratch, "run-")
	if err != nil {
		return testRun{}, err
	}
	defer os.RemoveAll(dir)

	// The test's own timeout does not cover the initialization of packages.
	limited, cancel := context.WithTimeout(ctx, 2*testTimeout)
	defer cancel()

	var output native.TailBuffer
	result, err := runSandboxed(limited, sandbox.Command{Path: r.binary(), Dir: dir, Output: &output,
		Args: []string{"-test.run=^" + test.Func + "$", "-test.timeout=" + testTimeout.String()}})

	switch {
	case ctx.Err() != nil:
		return testRun{}, context.Cause(ctx)
	case errors.Is(err, sandbox.ErrUnavailable):
		return testRun{}, err
	case err != nil:
		return testRun{}, fmt.Errorf("it cannot be run: %w", err)
	case result.Succeeded:
		return testRun{denied: result.Denied}, nil
	}
	return testRun{failure: output.Bytes, denied: result.Denied}, nil
}

// countFailures repeats the test after its first run, and sets its Runs, Failed and Denied.
func (r *testRunner) countFailures(ctx context.Context, test *NativeTest, first testRun) (err error) {
	began := time.Now()
	for run := first; ; {
		test.Runs++
		switch {
		case run.denied != "":
			test.Denied = cmp.Or(test.Denied, run.denied)
		case r.showsFailure(run.failure):
			test.Failed++
		}

		if test.Runs == testRuns || time.Since(began) > allRunsTimeout {
			return nil
		}
		if run, err = r.run(ctx, test); err != nil {
			return err
		}
	}
}

// showsFailure reports whether a test's output shows the scenario's failure, and not a timeout or a deadlock.
func (r *testRunner) showsFailure(output []byte) bool {
	has := func(text string) bool { return bytes.Contains(output, []byte(text)) }
	if r.scenario.Comparison != nil && has(differenceMark) {
		return true
	}
	if r.scenario.Comparison == nil && r.scenario.Property != "" && !r.scenario.PropertyPanics {
		return has(failureMark)
	}
	return (has("panic: ") || has("fatal error: ")) && !has("panic: test timed out") && !has("panic: deadlock")
}
