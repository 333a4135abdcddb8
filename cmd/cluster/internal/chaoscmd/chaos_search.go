package chaoscmd

import (
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/fuzzcmd"
	"github.com/lockstep-raft/lockstep/fuzz"
	"github.com/lockstep-raft/lockstep/fuzz/proposal"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A seed makes few calls of the user's program, and its faults change only their order and times. So a campaign spends
// about a third of its time on the search. The first steps make the corpus (chaos_corpus.go). The others follow the
// seeds, and do not change what any seed runs. Only those include the native search, which a seed does not repeat.

// searchStepsPerSeed is the number of steps that take about half the CPU time of a seed, for a typical Go package.
const searchStepsPerSeed = 4_000

// leastTestsBudget is the rest of --budget below which no unit tests are built and recorded, since that comes on top.
const leastTestsBudget = 15 * time.Second

// afterSeeds ends the output of a campaign whose further search has found a violation.
const afterSeeds = "The search found this violation after the seeds, without faults of a cluster."

// campaignSearch is the search of a campaign.
type campaignSearch struct {
	cfg   *fuzzcmd.Config
	saver fuzzcmd.Saver
}

// furtherSteps returns the steps that a shard searches after so many seeds, besides those of the first search.
func furtherSteps(seeds uint64) uint64 {
	all := min(seeds, math.MaxUint64/searchStepsPerSeed) * searchStepsPerSeed
	return all - min(all, campaignSearchSteps)
}

// seedBudget returns the part of --budget in which seeds start. A range with an end gets all of it, since the campaign
// cannot pass unless all these seeds run.
func (o *chaosCommand) seedBudget(b *batch) time.Duration {
	if b.search != nil && b.seeds.Open {
		return o.budget - o.budget/3
	}
	return o.budget
}

// hasTests reports whether a search can learn from the unit tests of one of its packages.
func (o *chaosCommand) hasTests(ctx context.Context, canisters []runner.Canister) bool {
	dirs := o.own.TestedPackages()
	return slices.ContainsFunc(canisters, func(k runner.Canister) bool {
		return proposal.HasTests(ctx, &k, dirs[k.Name])
	})
}

// searchFurther searches after the seeds of b. It returns nil if it does not search.
func (o *chaosCommand) searchFurther(ctx context.Context, b *batch) (*runner.Result, error) {
	if b.search == nil || b.sum.Runs.Of(verdict.Violation) > 0 || o.interrupted() || ctx.Err() != nil {
		return nil, nil
	}

	// However small a shard is, it must not pass without the unit tests that a larger one would have used.
	steps, left, packages := furtherSteps(b.whole), o.budget-time.Since(b.began), o.own.TestedPackages()
	hasTests := o.hasTests(ctx, b.search.cfg.Canisters)
	if hasTests && o.budget > 0 && left < leastTestsBudget {
		b.out.say("--budget leaves no time for a search that learns from unit tests")
		packages = nil
	} else if hasTests {
		steps = max(steps, searchStepsPerSeed)
	}
	if steps == 0 || o.budget > 0 && left <= 0 {
		return nil, nil
	}

	// The search adds to its corpus, and the commands that repeat a seed name the original.
	corpus, err := os.MkdirTemp("", "lockstep-corpus-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(corpus)
	cfg := b.search.cfg
	if err := os.CopyFS(corpus, os.DirFS(cfg.Corpus)); err != nil {
		return nil, fmt.Errorf("copy the corpus: %w", err)
	}

	// No other shard, and no campaign on other seeds, has the same first seed.
	options := fuzz.Options{Seed: campaignSearchSeed + b.shard.First(b.seeds), Steps: steps,
		Duration: max(left, 0), Jobs: o.runner.Parallel(), Corpus: corpus, CorpusJudged: true, Packages: packages,
		Recorded: o.tests}
	ctx, cancel := o.untilInterrupt(ctx)
	defer cancel()

	phases := &fuzzcmd.Phases{Slow: b.out.slow, Searching: "searching for " + display.Count(steps, "more step")}
	r, err := o.search(ctx, cfg.Config, options, phases)
	if err != nil {
		return nil, err
	}

	for _, w := range r.Warnings {
		if w.Problem.OnlyWarns() && w.Problem != sequence.ProblemSlowProperty {
			b.out.say("warning: " + r.Terms.Render(w.Brief()))
		}
	}
	notes := r.UnitTestNotes()
	if b.out.isForReader() { // it has read before the seeds what the tests have given
		notes = r.UnitTestCaveats()
	}
	for _, note := range notes {
		b.out.say(r.Terms.Render(note))
	}
	if r.Verdict != verdict.Violation && !r.Interrupted {
		b.out.say(fmt.Sprintf("the search went on for %s with seed %d, and found no violation",
			display.Count(r.Steps, "step"), r.Seed))
		for _, caveat := range r.UncheckedTests() {
			b.out.say("warning: " + r.Terms.Render(caveat.Text))
		}
	}
	return r, nil
}

// addDoubt notes for a merge of shards that a property has failed only natively in the search r. It returns a clause
// that says so.
func (b *batch) addDoubt(r *runner.Result) string {
	reason := r.UnconfirmedProperty().Wording()
	if s := b.shard.Summary; s != nil {
		s.Runs.Add(verdict.Undecided)
		e := campaign.Example{Seed: r.Seed, IsSearch: true}
		s.AddFinding(reason, wording.Format("UNDECIDED: %s", reason), verdict.Undecided, e)
	}
	return "the search is undecided: " + r.Terms.Render(reason)
}
