package fuzz

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/playback"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/fuzz/proposal"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// RecordedTests holds the calls that the unit tests of Go packages have made, so that one command runs the tests only
// once. A search can reuse them (Options.Recorded), and Save writes them to a corpus folder.
type RecordedTests struct {
	target  *runner.Target
	sources []*proposal.Source
}

// RecordTests records the unit tests of the packages in Options.Packages, except those of a raft.FSM. It takes about
// as long as a search of Options.Duration would. The caller must close the result.
func RecordTests(ctx context.Context, t *runner.Target, o Options) *RecordedTests {
	r := &RecordedTests{target: t}
	for _, a := range t.Apps {
		if a.FSM != nil || !proposal.MayHaveTests(a.Canister, o.Packages[a.Name]) {
			continue
		}
		tests := proposal.Tests{Dir: o.Packages[a.Name], Duration: o.Duration, Repeats: true}
		if source := proposal.Open(ctx, t, a, tests); source != nil {
			r.sources = append(r.sources, source)
		}
	}
	return r
}

// Close removes the recordings' files. r may be nil.
func (r *RecordedTests) Close() (err error) {
	if r == nil {
		return nil
	}
	for _, source := range r.sources {
		err = errors.Join(err, source.Close())
	}
	return err
}

// sourceFor returns the recording of a for a search of t, or nil. r may be nil.
func (r *RecordedTests) sourceFor(t *runner.Target, a *runner.App) *proposal.Source {
	if r == nil {
		return nil
	}
	for _, source := range r.sources {
		if source.App.Name == a.Name {
			return source.SharedWith(t)
		}
	}
	return nil
}

// SavedTests describes what Save has made of one package's tests.
type SavedTests struct {
	runner.UnitTests
	// Saved counts the calls in the files.
	Saved int
}

const testComment = "Calls of a unit test, which may hold secrets."

// alignTime bounds the native replay that moves the tests to the module's clock.
const alignTime = 10 * time.Second

// Save writes the tests to a corpus folder, without judging them. Each is saved as it ran in the module, with the
// module's IDs and times. So the files are the same each time, unless MayVary is set.
func (r *RecordedTests) Save(ctx context.Context, corpus string) (all []SavedTests, _ error) {
	for _, source := range r.sources {
		saved := SavedTests{UnitTests: source.Summary(nil)}
		if source.IsReady() {
			if err := r.saveSource(ctx, source, corpus, &saved); err != nil {
				return nil, err
			}
		}
		all = append(all, saved)
	}
	return all, ctx.Err()
}

// saveSource writes the tests of one package, and completes their description in saved.
func (r *RecordedTests) saveSource(ctx context.Context, source *proposal.Source, corpus string,
	saved *SavedTests) (err error) {
	engine, err := r.target.NewEngine(false)
	if err != nil {
		return err
	}
	defer engine.Close()
	player, err := r.target.NewRunner(fsm.Config{Engine: engine})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, player.Close()) }()

	player.SkipsChecks = func() bool { return true }
	player.Ended = func() bool { return ctx.Err() != nil }

	// A test can pass a value that no client could send, such as a negative amount that only an unmarshaler refuses.
	player.SkipsRefused = true

	tests, isComplete := source.AlignedTests(ctx, player.Explorer.Time(), alignTime)
	saved.MayVary = saved.MayVary || !isComplete

	slow := &slowTests{methods: map[string]bool{}}
	written := map[string]bool{}
	for _, test := range tests {
		steps, err := playTest(player, source, test, slow)
		if err != nil {
			return err
		}
		text := r.target.Format(&sequence.Sequence{Steps: steps}, []string{testComment, sequence.LimitedComment})
		name := sequence.TestName(text)
		if steps == nil || written[name] {
			continue
		}

		written[name] = true
		saved.Saved += len(slices.DeleteFunc(steps, func(s sequence.Step) bool { return s.Action != sequence.Call }))
		if err := fsutil.WriteFile(filepath.Join(corpus, name), text, privateMode); err != nil {
			return err
		}
	}

	if slow.cut > 0 {
		saved.Problems = append(saved.Problems,
			"slow calls were left out, with the rest of "+display.Count(uint64(slow.cut), "sequence"))
	}
	return nil
}

// maxSlowFuel limits the total fuel of the slow calls in one package's tests. Each such call runs here, and again when
// the corpus is opened.
const maxSlowFuel = playback.FirstFuel

// slowTests counts the slow calls of the tests that have been played.
type slowTests struct {
	// fuel is the total fuel of the slow calls.
	fuel uint64
	// methods has the methods with a slow call.
	methods map[string]bool
	// cut counts the tests that were ended before a call of such a method, since fuel had reached maxSlowFuel.
	cut int
}

func (s *slowTests) add(method string, fuel uint64) {
	if fuel >= playback.SlowFuel {
		s.fuel += fuel
		s.methods[method] = true
	}
}

// playTest runs a test in the module, and returns its steps. It returns nil if no update succeeds, as when the test
// gives New other arguments: such a test's calls would only displace generated calls.
func playTest(r *runner.Runner, source *proposal.Source, test []wire.Call, slow *slowTests) ([]sequence.Step, error) {
	if err := r.Restore(&r.First); err != nil {
		return nil, err
	}

	hasSucceeded := false
	for _, s := range source.StepsOf(r, test) {
		if slow.fuel >= maxSlowFuel && slow.methods[s.Method] {
			slow.cut++
			break
		}

		before := r.Trace
		method := source.App.Last.ByName[s.Method]
		r.Watch = runner.Watch{}
		if method != nil {
			r.Watch.Center = method.Center
		}
		if err := r.Apply(s); err != nil && err != runner.ErrSkipped && err != runner.ErrCutShort {
			return nil, err
		}

		result := &r.Watch.Result
		slow.add(s.Method, result.Fuel)

		// Repeated on a cluster, an endless call would leave the run undecided.
		if result.Status == fsm.StatusOutOfFuel {
			r.Trace = before
			break
		}
		isUpdate := method != nil && !method.Query && result.Status != 0
		if isUpdate && callresult.Of(result.Status.String(), result.Reply, nil) == callresult.Succeeded {
			hasSucceeded = true
		}
	}

	if !hasSucceeded {
		return nil, nil
	}
	return sequence.Renumbered(r.Trace.Steps()), nil
}
