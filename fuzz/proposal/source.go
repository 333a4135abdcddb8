package proposal

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/record"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Source proposes sequences for one Go package to the fuzzer. It holds the recorded calls of the package's unit tests,
// and the binary of the native search, which remixes them. Its Jobs run that binary.
type Source struct {
	App    *runner.App
	target *runner.Target
	// request is the part of the input that all processes of the search have in common.
	request   wire.Request
	recording record.Recording
	binary    searchBinary
	// scratch is the temporary folder that Close removes.
	scratch string
	// disabledBy is the reason why the source proposes nothing, or nil.
	disabledBy error
}

// MayHaveTests is a quick check for whether Open may return a Source. dir is "" if k has no package.
func MayHaveTests(k *runner.Canister, dir string) bool {
	if dir == "" {
		return false
	}

	// If the program has further packages of the user's, the tests may be in those.
	own, _ := metadata.ParseDeclarations(gostate.CustomSections(k.Wasm)[metadata.DeclarationsSection])
	return len(own) > 1 || len(gobuild.TestFiles(dir)) > 0
}

// HasTests reports whether Open would return a Source. It may have to analyze the package.
func HasTests(ctx context.Context, k *runner.Canister, dir string) bool {
	has := MayHaveTests(k, dir)
	if has && len(gobuild.TestFiles(dir)) == 0 {
		_ = gobuild.Open(ctx, dir, flagsOf(k), func(_ context.Context, p *gobuild.Package) error {
			has = record.HasTests(p)
			return nil
		}) // the Source would report an error
	}
	return has
}

// flagsOf returns the flags that select the program of k in its package.
func flagsOf(k *runner.Canister) gobuild.Flags {
	return gobuild.Flags{PreferFSM: gostate.FSMOf(k.Wasm) != nil}
}

var errInterrupted = errors.New("the search was interrupted")

// Tests says where the tests of a program are, and how long the search for which they are recorded takes.
type Tests struct {
	Dir string
	// Duration is 0 for a search without a limit on its time.
	Duration time.Duration
	// Repeats runs quick tests twice, to see whether their calls vary (see record.Settings).
	Repeats bool
}

// Open records the tests of a, and builds its native search. It returns nil if there are no tests. The caller must
// close any other result. A failure is no error: the Source is then not ready, and its Summary says why.
func Open(ctx context.Context, t *runner.Target, a *runner.App, tests Tests) *Source {
	s, hasTests := &Source{App: a, target: t}, true
	s.disabledBy = gobuild.Open(ctx, tests.Dir, gobuild.Flags{}, func(ctx context.Context, p *gobuild.Package) error {
		hasTests = record.HasTests(p)
		if !hasTests {
			return nil
		}
		return s.prepare(ctx, p, tests)
	})
	if !hasTests {
		return nil
	}
	if ctx.Err() != nil {
		s.disabledBy = errInterrupted
	}
	return s
}

// prepare records the tests. It builds the search only if they call a method that the search may call.
func (s *Source) prepare(ctx context.Context, p *gobuild.Package, tests Tests) (err error) {
	if s.request, err = newRequest(s.target, s.App); err != nil {
		return err
	}

	if s.scratch, err = newScratch(); err != nil {
		return err
	}

	settings := record.Settings{Duration: tests.Duration, Init: s.request.Init, Repeats: tests.Repeats}
	recording, err := record.Tests(ctx, p, s.scratch, settings)
	if err != nil {
		return err
	}
	s.recording = *recording
	s.request.Tests = recording.Sequences

	isCalled := func(m wire.Method) bool { return s.isCalled(m.Name) }
	if slices.ContainsFunc(s.request.Methods, isCalled) {
		s.binary, err = buildSearch(ctx, p, s.scratch)
	}
	return err
}

func newScratch() (string, error) {
	// The go command runs in another directory, and TMPDIR may be relative.
	temporary, err := filepath.Abs(os.TempDir())
	if err != nil {
		return "", err
	}
	return os.MkdirTemp(temporary, "lockstep-native-")
}

// isCalled reports whether a recorded test calls the method.
func (s *Source) isCalled(method string) bool {
	_, called := s.recording.Called[method]
	return called
}

// IsReady reports whether the source has anything to propose.
func (s *Source) IsReady() bool { return s.disabledBy == nil && s.binary != "" }

// SharedWith returns the source for another target of the same Config. It is valid until s is closed.
func (s *Source) SharedWith(t *runner.Target) *Source {
	shared := *s
	shared.target, shared.App = t, t.App(s.App.Name)
	shared.scratch = "" // its Close removes nothing
	return &shared
}

// Close removes the source's files.
func (s *Source) Close() error { return os.RemoveAll(s.scratch) }

// Summary describes what the source and its jobs have done.
func (s *Source) Summary(jobs []*Job) runner.UnitTests {
	u := runner.UnitTests{Canister: s.App.Name}
	if s.disabledBy != nil {
		u.Off = s.disabledBy.Error()
		return u
	}

	u.Tests = s.recording.Tests
	u.Unstarted = s.recording.Unstarted
	u.OtherArgs = s.recording.OtherArgs
	u.MayVary = s.recording.MayVary
	u.Succeeded = s.recording.Called
	u.Problems = slices.Clone(s.recording.Problems)
	for _, calls := range s.recording.Sequences {
		u.Calls += len(calls)
	}
	for _, m := range s.request.Methods {
		if !m.Query && !s.isCalled(m.Name) {
			u.Uncalled = append(u.Uncalled, m.Name)
		}
	}

	for _, j := range jobs {
		u.NativeSteps += j.Steps
		// Tests are expected to diverge if the user has restricted the calls, or switched waits off.
		if len(s.target.Config.Calls) == 0 && s.request.MaxWait > 0 {
			u.Diverged = max(u.Diverged, j.diverged)
		}
		u.Unchecked += j.unchecked
		for _, limit := range j.limitations {
			if !slices.Contains(u.Limits, limit) {
				u.Limits = append(u.Limits, limit)
			}
		}
	}
	return u
}
