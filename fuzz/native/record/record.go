package record

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// Recording holds the calls of a program's unit tests.
type Recording struct {
	// Sequences has the calls on each state that a test has made. No two are the same.
	Sequences [][]wire.Call
	// Logs replaces Sequences for a raft.FSM. It has the entries of each machine, and none is a prefix of another.
	Logs [][]Entry
	// Tests counts the test functions that have made calls.
	Tests int
	// Unstarted counts the test functions that the limits have left out.
	Unstarted int
	// OtherArgs names the tests that have called New with other arguments than Settings.Init.
	OtherArgs []string
	// Called has a key for each method that a test has called. The value is true if such a call has succeeded.
	Called map[string]bool
	// Problems are clauses about calls that may be missing, such as "TestServe may not open a socket".
	Problems []string
	// MayVary is set if the next recording may have other calls.
	MayVary bool
}

// Settings describe the search that a recording is for.
type Settings struct {
	// Duration is the length of the search, or 0 if it has no time limit.
	Duration time.Duration
	// Init is the argument that the search gives New, in Candid. A raft.FSM has none.
	Init []byte
	// Repeats runs quick tests twice, which makes Recording.MayVary more reliable.
	Repeats bool
}

// recorder holds the state of one call to Tests.
type recorder struct {
	Recording
	// testingTime is the time within which the tests of a package must begin.
	testingTime time.Duration
	// repeats is Settings.Repeats.
	repeats bool
	// sequencesByTest has the sequences of each test, until selectSequences merges them.
	sequencesByTest [][][]wire.Call
	// isFSM is set if the program is a raft.FSM, whose tests yield entries instead of sequences.
	isFSM bool
	// entries collects those entries.
	entries entryLogs
}

// HasTests reports whether there are test files that may call the program.
func HasTests(p *gobuild.Package) bool { return len(newInstrumenter(p).testedPackages()) > 0 }

// Tests records the tests of p, and those of the packages in its module whose types the state embeds. scratch is the
// absolute path of a folder for its files.
func Tests(ctx context.Context, p *gobuild.Package, scratch string, search Settings) (*Recording, error) {
	in := newInstrumenter(p)
	files, err := in.files()
	if err != nil {
		return nil, err
	}

	r := &recorder{Called: map[string]bool{}, isFSM: p.FSM != nil, repeats: search.Repeats}

	// The patched standard library makes a recording repeatable, so that a seed repeats a run that plays it. No such
	// run plays the entries of a raft.FSM.
	compiler, isControlled := p.Compiler(), false
	if !r.isFSM {
		compiler, isControlled = p.PatchedCompiler(ctx)
	}

	packages := in.testedPackages()
	r.testingTime = testingTime(search.Duration, len(packages))
	for i, own := range packages {
		s := &testSource{compiler: compiler, isControlled: isControlled,
			process: moduleProcess(p, own.Dir, search.Init),
			build: gobuild.TestBuild{Dir: own.Dir, Files: maps.Clone(files),
				Binary: filepath.Join(scratch, fmt.Sprint("record-", i, ".test"))}}
		if p.FSM == nil {
			native.AddOneofs(s.build.Files, p, own)
		}

		names, err := r.prepare(ctx, s)
		if output, failed := errors.AsType[gobuild.CompileError](err); failed {
			r.addProblem("the tests of %s do not compile (%v)", own.Types.Name(), output)
			continue
		}
		if err == nil {
			err = r.runAll(ctx, s, names)
		}
		if err != nil {
			return nil, err
		}
	}

	r.selectSequences()
	logs, missing := r.entries.selectLogs()
	r.Logs = entriesOf(logs)
	r.Problems = append(missing, r.Problems...)
	return &r.Recording, nil
}

func (r *recorder) addProblem(format string, args ...any) {
	r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
}

// prepare builds a test binary that starts in the sandbox, and returns the names of its tests. It returns no names if
// the binary does not start, even without its setup.
func (r *recorder) prepare(ctx context.Context, s *testSource) ([]string, error) {
	usesClusters := s.read()
	skipped, err := s.compile(ctx)
	if err != nil {
		return nil, err
	}
	if usesClusters {
		r.addProblem("tests that use clustertest or do not compile were left out")
	} else if skipped != "" {
		r.addProblem("some tests do not compile (%s)", skipped)
	}

	// The setup, such as TestMain, may fail or end quietly without a database that most tests do not need. So remove
	// one piece of it at a time, until the binary lists its tests.
	var namesWithSetup []string
	for removals := 0; ; removals++ {
		listed, err := s.run(ctx, "-test.list=.")
		names := listed.testNames()
		switch {
		case err != nil:
			return nil, err
		case len(names) > 0 && namesWithSetup != nil:
			if s.needed != nil { // only such a binary also serves the machine
				r.addProblem("the machine runs without a part of the tests' setup, such as TestMain, which writes in " +
					"the package's directory")
			}
			return namesWithSetup, nil
		case len(names) > 0 && removals > 0:
			r.addProblem("the tests start only without a part of their setup, such as TestMain")
			return names, nil
		case len(names) > 0:
			return names, nil
		case removals == maxRemovals || !s.removeSetup(listed.output):
			s.startOutput = listed.output
			if failure := listed.Failure(); failure != "" {
				r.addProblem("the start of the tests %s", failure)
			}
			return nil, nil
		}

		// If the setup only has to write in the package's directory, tests can still run with it, in a copy.
		if listed.NeedsCopy && removals == 0 {
			if namesWithSetup, err = s.keepSetup(ctx); err != nil {
				return nil, err
			}
		}
		if _, err := s.compile(ctx); err != nil {
			return nil, err
		}
	}
}

// maxRemovals limits the pieces of setup that prepare removes.
const maxRemovals = 4
