package record

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/fuzz/native/record/logtap"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// This file builds the test binary for the native judge. The package is a server, whose tests may use sockets and
// disks. The same binary records the entries that its tests apply, and serves the machine to the judge.

const (
	// serverTestTimeout replaces testTimeout for a server, whose tests wait for elections.
	serverTestTimeout = 30 * time.Second
	// recordVariable is the environment variable without which a Binary logs nothing.
	recordVariable = "LOCKSTEP_RECORD_ENTRIES"
)

// serverSetup is the body of logtap's init function in a Binary. It unsets recordVariable, so that a test's child
// process does not overwrite the log.
var serverSetup = fmt.Sprintf(`
	if log := os.TempDir() + "/" + %q; os.Getenv(%q) != "" {
		create = func() (*os.File, error) { return os.Create(log) }
		os.Unsetenv(%[2]q)
	}
`, wire.LogFile, recordVariable)

// Applied has the entries that a raft.FSM has applied, for the native judge.
type Applied struct {
	// Logs has the logs of the tests within the limits, or of a Command. All are of one type of machine.
	Logs []Log
	// Stale has the logs of earlier versions of the tests, and of tests beyond the limits.
	Stale []Log
	// NeedsRefresh is set by Suite.Cached if the search must wait for Suite.Refresh before it can pass.
	NeedsRefresh bool
	// Tests counts the test functions that have applied entries.
	Tests int
	// Problems are clauses about entries that may be missing.
	Problems []string
	// Failure says how a Command has failed, or is nil.
	Failure error
}

// selectMachine returns the logs of one type of machine: the first in t.Methods that has any. The entries of the other
// types are mostly the same again, as when one machine wraps another, or have another format.
func (t *Taps) selectMachine(e *entryLogs) *Applied {
	label := ordered.Find(t.Methods, func(tap Tap) bool {
		return slices.ContainsFunc(e.logs, func(log Log) bool { return log.Machine == tap.Label })
	}).Label
	e.logs = slices.DeleteFunc(e.logs, func(log Log) bool { return log.Machine != label })

	tests := map[string]bool{}
	for _, log := range e.logs {
		tests[log.Test] = true
	}

	applied := &Applied{Tests: len(tests)}
	applied.Logs, applied.Problems = e.selectLogs()
	if len(tests) > 0 && label != t.Methods[0].Label {
		applied.Problems = append(applied.Problems, fmt.Sprintf("the entries are those of %s, since %s got none", label,
			t.Methods[0].Label))
	}
	return applied
}

// Binary is the test binary of a server's package.
type Binary struct {
	// Tests has the names of the test functions. A caller may remove those that are not to be recorded.
	Tests []string
	// Problems are clauses about the parts of the tests that the binary lacks.
	Problems []string
	// Unavailable wraps sandbox.ErrUnavailable if the binary could not be tried, and is otherwise nil.
	Unavailable error

	taps   *Taps
	source *testSource
}

// Compile builds the tests that b describes, with the taps. It leaves out declarations that do not compile, or that
// keep the binary from starting. If needed is not nil, Compile fails rather than leave out a declaration that matches
// needed, and fails if the binary does not start. An error of the compiler is a gobuild.CompileError.
func (t *Taps) Compile(ctx context.Context, c *gobuild.Compiler, b gobuild.TestBuild,
	needed *regexp.Regexp) (*Binary, error) {
	tapped, err := t.files(serverSetup, func(path string) ([]byte, error) {
		if text, isEdited := b.Files[path]; isEdited {
			return text, nil
		}
		return c.ReadFile(path)
	})
	if err != nil {
		return nil, err
	}
	b.Files = maps.Collect(maps.All(b.Files))
	maps.Copy(b.Files, tapped)

	s := &testSource{compiler: c, build: b, needed: needed, process: native.Process{ServerDir: b.Dir,
		Env: []string{recordVariable + "=1"}, Timeout: serverTestTimeout,
		Outputs: map[string]int64{wire.LogFile: logtap.MaxLogBytes}}}
	var r recorder
	names, err := r.prepare(ctx, s)

	binary := &Binary{Tests: names, Problems: r.Problems, taps: t, source: s}
	switch {
	case errors.Is(err, sandbox.ErrUnavailable):
		binary.Unavailable = err
	case err != nil:
		return nil, err
	case names == nil && needed != nil:
		return nil, fmt.Errorf("the tests do not start in the sandbox:\n%s", lastLines(s.startOutput))
	}
	return binary, nil
}

// lastLines returns the end of a process's output.
func lastLines(output []byte) []byte {
	const shown = 20
	lines := slices.Collect(bytes.Lines(output))
	return bytes.TrimSpace(bytes.Join(lines[max(len(lines)-shown, 0):], nil))
}

// problemClauses returns a clause for each of the most common problems, and one that counts the rest. byProblem lists
// the tests that have each problem.
func problemClauses(byProblem map[string][]string) (clauses []string) {
	const shown = 4
	problems := slices.Sorted(maps.Keys(byProblem))
	slices.SortStableFunc(problems, func(a, b string) int { return len(byProblem[b]) - len(byProblem[a]) })

	others := 0
	for i, problem := range problems {
		switch tests := byProblem[problem]; {
		case i >= shown:
			others += len(tests)
		case len(tests) == 1:
			clauses = append(clauses, tests[0]+" "+problem)
		default:
			clauses = append(clauses, fmt.Sprintf("%s and %d more %s", tests[0], len(tests)-1, problem))
		}
	}
	if others > 0 {
		clauses = append(clauses, fmt.Sprintf("further tests had other problems (%d)", others))
	}
	return clauses
}
