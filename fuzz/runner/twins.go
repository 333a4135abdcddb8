package runner

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// This file has the parts of a runner that package twin uses: to report failures of its own, to shrink them, and to
// install modules with the hooks that vary their sources of nondeterminism.

// Comparison judges the steps of a trace by running them on other machines. It returns a failure or nil, and the work
// that it has taken.
type Comparison func(*sequence.Trace) (_ *Counterexample, work uint64, _ error)

// compare runs r.Compare on the steps so far, in place of a step Rest.
func (r *Runner) compare() error {
	f, work, err := r.Compare(r.Trace)
	r.Work += work
	if err != nil || f == nil {
		return err
	}
	r.report(f)
	return r.verdict()
}

// NewKey returns the key of a failure in a configured canister.
func NewKey(p sequence.Problem, canister, detail string) Key { return Key{p, canister, detail} }

// Canister returns the name that NewKey was given.
func (k Key) Canister() string { return k.group }

// NewCounterexample returns a failure that subject and reason describe, as one sentence. Both are shown as they are.
func NewCounterexample(k Key, subject, reason string, t *sequence.Trace) *Counterexample {
	return &Counterexample{Key: k, subject: wording.Verbatim(subject), reason: wording.Verbatim(reason), Trace: t}
}

// WithoutOldReleases returns a target in which each canister begins with its module under test. It shares the methods
// of t, and no canister may be restored.
func (t *Target) WithoutOldReleases() *Target {
	other := t.withApps(func(a *App) { a.First = a.Last })
	for _, a := range t.Apps {
		if a.First != a.Last {
			other.skippedUpgrades = append(other.skippedUpgrades, a.Name)
		}
	}
	return other
}

// afterSkippedUpgrades returns renumbered steps as they are saved: after an upgrade of each canister whose old release
// WithoutOldReleases has left out. The user's replay begins with the old releases, which may lack the methods that the
// steps call.
func (t *Target) afterSkippedUpgrades(steps []sequence.Step) (saved []sequence.Step) {
	for i, name := range t.skippedUpgrades {
		saved = append(saved, sequence.Step{Label: len(steps) + 1 + i, Action: sequence.Upgrade, Canister: name})
	}
	return append(saved, steps...)
}

// NewRunnerWith is like NewRunner, and installs the named canisters with the additional variable v.
func (t *Target) NewRunnerWith(cfg fsm.Config, canisters []string, v fsm.Variable) (*Runner, error) {
	installed := t.withApps(func(a *App) {
		if slices.Contains(canisters, a.Name) {
			release, module := *a.First, *a.First.Module
			module.Variables = append([]fsm.Variable{v}, module.Variables...)
			release.Module = &module
			a.First = &release
		}
	})

	// Only the installation needs the changed copy. The runner then works with t itself.
	r, err := installed.NewRunner(cfg)
	if err == nil {
		r.Target = t
	}
	return r, err
}

// Hooks describes a replay in which some modules run with the hooks of package guest/twin switched on.
type Hooks struct {
	// Canisters names the canisters that are installed with Variable.
	Canisters []string
	// Variable switches the hooks on, and holds their settings.
	Variable fsm.Variable
	// TakeLine receives each line that a module prints, and reports whether a hook has printed it. Such a line is not
	// shown.
	TakeLine func(string) bool
	// Judged lists the problems that may fail the replay, if they would fail a plain replay.
	Judged sequence.Set[sequence.Problem]
}

// ReplayWith replays one sequence with the hooks h on a new machine of engine, and returns its violation or nil. held
// is set if it has no violation, and was judged to its end.
func (t *Target) ReplayWith(ctx context.Context, engine *canister.Engine, s *sequence.Sequence,
	h Hooks) (_ *Failure, held bool, err error) {
	n := t.newNarrator()
	log := func(id fsm.CanisterID, line string) {
		if !h.TakeLine(line) {
			n.print(id, line)
		}
	}
	r, err := t.NewRunnerWith(fsm.Config{Engine: engine, CanisterLog: log}, h.Canisters, h.Variable)
	if err != nil {
		return nil, false, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	n.r, r.narrator = r, n

	r.Wanted = func(f *Counterexample) bool { return h.Judged.Has(f.Problem) && t.failsReplay(s, f) }
	out, err := t.replayOn(ctx, r, s, nil)
	if err != nil {
		return nil, false, err
	}
	if out.failure == nil {
		return nil, t.gapOf(s, &out) == "", nil
	}

	// The hooks use fuel, so an upgrade that runs out of it proves nothing.
	v := t.violationOf(s, &out)
	if v.Problem == sequence.ProblemUpgrade && strings.HasPrefix(v.Reason, outOfFuelReason) {
		return nil, false, nil
	}
	return v, false, nil
}

// withApps returns a copy of t, in which change has modified a copy of each App.
func (t *Target) withApps(change func(*App)) *Target {
	other := &Target{Codec: t.Codec, Config: t.Config, Users: t.Users, Centers: t.Centers}
	other.created.firstCenter = t.created.firstCenter
	for _, a := range t.Apps {
		app := *a
		change(&app)
		other.Apps = append(other.Apps, &app)
	}
	return other
}

// Sent returns the last step of the trace as the canister has received it, with a command encoded as bytes.
func (r *Runner) Sent() *sequence.Step { return r.sent(new(r.Trace.Step)) }

// NewAccount returns the account of a story that leaves out the given number of waits.
func NewAccount(s *story.Story, waits int) Account { return Account{Story: s, waits: waits} }

// Annotate rewrites v.Text with the story of v in its comments.
func (t *Target) Annotate(v *Failure) error {
	saved, err := t.Parse("the saved sequence", v.Text)
	if err != nil {
		return err
	}
	v.Text = t.annotated(saved, v)
	return nil
}

// annotated returns the text of a sequence, with the story of v in its comments.
func (t *Target) annotated(saved *sequence.Sequence, v *Failure) []byte {
	comments := []string{t.Terms().Render(v.Wording()), ""}
	for _, line := range v.commentLines() {
		comments = append(comments, display.Shortened(line))
	}
	return t.Format(saved, append(comments, ""))
}

// AddTwinSummary adds to a result that held the sentences about the comparisons of twins.
func (r *Result) AddTwinSummary(sentences Summary) {
	r.twinSentences = sentences
	r.extendPass(sentences)
}
