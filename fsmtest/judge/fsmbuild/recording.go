package fsmbuild

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fuzz/native/record"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// A recording runs the user's tests, or a command of the user's, and collects the entries that reach the machine's
// Apply. Those entries are the judge's first logs. Package record does the work, and caches the logs between searches.

// RecordOptions control a run of the tests.
type RecordOptions = record.Options

// Recording has the entries that the user's code has applied.
type Recording struct {
	// Logs has the logs that the current code has applied.
	Logs []fsmlog.Log
	// Stale has the logs that an earlier version of the tests has applied. Their entries count as generated.
	Stale []fsmlog.Log
	// Tests counts the tests that have applied entries.
	Tests int
	// Problems are clauses for the verdict about entries that may be missing.
	Problems []string
	// NeedsRefresh is set by CachedTests if the search may not pass before RefreshTests has run. All logs are then in
	// Stale.
	NeedsRefresh bool
	// Failure says how the command of RecordCommand has failed, or is nil.
	Failure error
}

func newRecording(applied *record.Applied) *Recording {
	return &Recording{Logs: convertLogs(applied.Logs, false), Stale: convertLogs(applied.Stale, true),
		Tests: applied.Tests, Problems: applied.Problems, NeedsRefresh: applied.NeedsRefresh, Failure: applied.Failure}
}

func convertLogs(recorded []record.Log, isStale bool) (logs []fsmlog.Log) {
	for _, log := range recorded {
		converted := fsmlog.Log{Name: log.Test, Clock: log.Clock, IsStale: isStale}
		for _, e := range log.Entries {
			converted.Entries = append(converted.Entries,
				fsmlog.Entry{Index: e.Index, Term: e.Term, Data: e.Data, Extensions: e.Extensions})
		}
		logs = append(logs, converted)
	}
	return logs
}

// RecordCommand runs a command of the user's outside the sandbox. If ctx ends, it returns the entries so far.
func (b *Built) RecordCommand(ctx context.Context, c record.Command) (*Recording, error) {
	applied, err := c.RecordNative(ctx, b.taps, b.options.Scratch)
	if err != nil {
		return nil, err
	}
	applied.Tests = 0 // a log does not show which test of a command has written it
	return newRecording(applied), nil
}

// RecordTests runs the package's tests in the sandbox. If they apply no entries, it runs those of the package with the
// machine's Apply. Without a sandbox, the error wraps sandbox.ErrUnavailable.
func (b *Built) RecordTests(ctx context.Context, o RecordOptions) (*Recording, error) {
	return b.collectRecording(ctx, func(s *record.Suite) (*record.Applied, error) { return s.Record(ctx, o) })
}

// CachedTests returns the logs of the tests of RecordTests from the user's cache, or nil if they were never recorded.
func (b *Built) CachedTests(ctx context.Context) (*Recording, error) {
	return b.collectRecording(ctx, func(s *record.Suite) (*record.Applied, error) { return s.Cached(), nil })
}

// RefreshTests is RecordTests during a search. It adds the cached logs of the tests that the limits in o leave out.
func (b *Built) RefreshTests(ctx context.Context, o RecordOptions) (*Recording, error) {
	return b.collectRecording(ctx, func(s *record.Suite) (*record.Applied, error) { return s.Refresh(ctx, o) })
}

// RecordLateTests runs the tests that the limits of a recording have left out, until ctx ends. It caches their logs for
// a later call of CachedTests.
func (b *Built) RecordLateTests(ctx context.Context) {
	for _, dir := range []string{b.applyDir, b.Program.Dir} {
		if s := b.suites[dir]; s.Suite != nil {
			s.RecordLate(ctx)
		}
	}
}

func (b *Built) recordsTests() bool { return !b.Program.IsAdapted || b.options.KeepTests }

// collectRecording calls get for the package's tests and, if they yield no entries, for the tests in applyDir. It
// returns nil if get does.
func (b *Built) collectRecording(ctx context.Context,
	get func(*record.Suite) (*record.Applied, error)) (*Recording, error) {
	if b.taps.Methods == nil || !b.recordsTests() {
		return &Recording{}, nil
	}

	all := &record.Applied{}
	for _, dir := range []string{b.Program.Dir, b.applyDir} {
		hasEntries := all.Logs != nil || all.NeedsRefresh && all.Stale != nil
		if hasEntries || dir == "" {
			break
		}
		s, err := b.suiteIn(ctx, dir)
		if err != nil {
			return nil, err
		}
		b.suites[dir] = s

		part := &record.Applied{}
		if s.Suite != nil {
			if part, err = get(s.Suite); part == nil {
				return nil, err
			}
		}
		part.Stale = append(part.Stale, all.Stale...)
		part.Problems = slices.Concat(all.Problems, s.problems, part.Problems)
		part.NeedsRefresh = part.NeedsRefresh || all.NeedsRefresh
		all = part
	}

	// RefreshTests will return the fresh logs too, so they count as stale until then.
	if all.NeedsRefresh {
		all.Stale = append(all.Logs, all.Stale...)
		all.Logs = nil
	}
	return newRecording(all), nil
}

// suite has the compiled tests of one package.
type suite struct {
	// Suite is nil if no test can run.
	*record.Suite
	// problems has clauses about the tests that are missing.
	problems []string
}

// suiteIn returns the tests in dir. It compiles them if the machine's binary lacks them.
func (b *Built) suiteIn(ctx context.Context, dir string) (suite, error) {
	isInBinary := dir == b.Program.Dir && !b.Program.IsAdapted && b.options.borrow == gobuild.NoBorrowing
	switch s, isKnown := b.suites[dir]; {
	case isKnown:
		return s, nil
	case isInBinary:
		return suite{Suite: b.binary.Suite()}, b.binary.Unavailable
	case gobuild.TestFiles(dir) == nil:
		return suite{}, nil
	}

	// The overlay stays the same apart from its test files, so that the dependencies come from Go's build cache.
	files := maps.Clone(b.files)
	maps.DeleteFunc(files, func(path string, _ []byte) bool { return strings.HasSuffix(path, "_test.go") })

	tests := gobuild.TestBuild{Dir: dir, Files: files,
		Binary: filepath.Join(b.options.Scratch, fmt.Sprint("other-", len(b.suites), ".test"))}
	binary, err := b.taps.Compile(ctx, b.compiler.WithOwnTests(), tests, nil)
	switch output, failed := errors.AsType[gobuild.CompileError](err); {
	case failed:
		return suite{problems: []string{fmt.Sprintf("the tests in %s do not compile (%v)", dir, output)}}, nil
	case err != nil:
		return suite{}, err
	case binary.Tests == nil:
		return suite{problems: binary.Problems}, binary.Unavailable
	}
	return suite{Suite: binary.Suite(), problems: binary.Problems}, nil
}
