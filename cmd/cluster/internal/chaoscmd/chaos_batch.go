package chaoscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/chaosrun"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/junit"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// batch is a series of runs, one per seed.
type batch struct {
	out   *chaosOutput
	seeds campaign.Range
	shard *testcmd.ShardFlag
	// command is the command line without --seeds, and began is when the command started.
	command string
	began   time.Time

	// whole counts the runs that ran to their end without being interrupted. pending has the other seeds that were
	// started, in order. unstarted is the seed after them, or 0.
	whole     uint64
	pending   []uint64
	unstarted uint64

	// search goes on after the seeds, unless it is nil.
	search *campaignSearch

	sum   check.Batch
	total chaosTotals
	found chaosFound
	reach campaign.Reach
	// direct is the sum over the runs of a direct command.
	direct real.CommandResult
	// warnings are those of the runs that agreed. The other runs have theirs in their verdicts.
	warnings cli.RepeatedWarnings
	// unsuccessful has those that say that a method never succeeded, by its title, if the total may refute them.
	unsuccessful map[string]*cli.RepeatedWarnings
	// traps counts the calls of the user's programs that trapped or ran out of fuel, over all runs.
	traps []check.CallCount
}

// next returns the lowest seed that has not run to its end, or 0 if all have. Higher ones may have: runs overlap.
func (b *batch) next() uint64 {
	if len(b.pending) > 0 {
		return b.pending[0]
	}
	return b.unstarted
}

// start notes that a seed begins to run, and finish that it has run to its end.
func (b *batch) start(seed uint64) {
	b.pending, b.unstarted = append(b.pending, seed), b.shard.After(b.seeds, seed)
}

func (b *batch) finish(seed uint64) {
	b.whole++
	b.pending = slices.DeleteFunc(b.pending, func(s uint64) bool { return s == seed })
}

// done says how many seeds have run to their end.
func (b *batch) done() string {
	if b.seeds.Open {
		return display.Count(b.whole, "seed")
	}
	return fmt.Sprintf("%d of %d seeds", b.whole, b.shard.Len(b.seeds))
}

// runBatch generates and runs a plan for each seed of b, and prints the results and a summary. A long batch omits most
// runs that agreed.
func (o *chaosCommand) runBatch(ctx context.Context, b *batch) error {
	if err := o.checkSeedDirs(b.seeds.First, b.seeds.Last); err != nil {
		return &cli.ExitError{Code: cli.ExitFault, Err: err}
	}
	out, err := filepath.Abs(o.out)
	if err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	paths := campaign.PathsOf(o.layer.Name, len(o.app.Modules) > 0 || o.command.args != nil)
	if s := b.shard.Summary; s != nil {
		s.Paths, s.NeedsUpdates = paths, o.needsUpdates()
		s.Notice = strings.TrimSpace(b.out.notJudged + " " + strings.Join(b.out.unplayed, " "))
	}
	b.unstarted = b.shard.First(b.seeds)
	jobs := func(yield func(chaosrun.Job) bool) {
		for seed := range b.shard.Seeds(b.seeds) {
			// The budget stops no run, and allows the first one: a run that is cut short proves nothing.
			outOfTime := o.budget > 0 && seed != b.shard.First(b.seeds) && time.Since(b.began) >= o.seedBudget(b)
			if o.interrupted() || outOfTime {
				return
			}
			dir := ""
			if o.out != "" {
				dir = filepath.Join(out, seedDir(seed))
			}
			if b.start(seed); !yield(o.job(o.runner.Generate(seed, o.shape()), dir, o.rerun(seed))) {
				return
			}
		}
	}
	began := time.Now()
	pace := pace{began: began, shown: began, runs: b.shard.Len(b.seeds), open: b.seeds.Open}
	if o.budget > 0 {
		pace.deadline = b.began.Add(o.budget)
	}
	b.out.step(b.done() + " done")
	chaosrun.Batch(ctx, o.runner, jobs, func(outcome chaosrun.Outcome) {
		r := chaosRun{Outcome: outcome}
		o.diagnose(ctx, &r)
		err = errors.Join(err, o.addRun(b, r))
		if b.long() {
			b.out.pace(&pace, &b.sum, &b.total)
		}
	})
	end := batchEnd{figures: b.total.sentence(o.layer.Name, time.Since(began)), page: b.shard.Page}
	b.sayWarnings()
	b.sayTraps()
	b.sayDirect()

	searched, searchErr := o.searchFurther(ctx, b)
	switch {
	case searchErr != nil:
		end.interruption, err = "the search failed", errors.Join(err, searchErr)
	case searched == nil:
	case searched.Verdict == verdict.Violation:
		return errors.Join(o.reportSearch(ctx, b.search, b, searched), err)
	case searched.Interrupted:
		end.interruption = "interrupted during the search after the seeds"
	case searched.UnconfirmedProperty() != nil:
		end.shortfall = b.addDoubt(searched)
	}
	return o.exit(o.concludeBatch(b, paths, end), err)
}

// long reports whether the batch has so many seeds that it does not list the runs that agreed.
func (b *batch) long() bool { return b.shard.Len(b.seeds) > check.ManySeeds }

// addRun counts and prints a run of b. It returns the error of removing the run's files.
func (o *chaosCommand) addRun(b *batch, r chaosRun) (err error) {
	if r.Abandoned {
		return r.Err
	}
	seed := r.Plan.Seed
	if !r.Interrupted {
		b.finish(seed)
	}
	b.out.step(b.done() + " done")
	b.sum.Add(r.Verdict)
	b.total.add(&r)
	b.found.add(seed, &r, o.plant == plant.BareRaft)
	b.addWarnings(&r)
	if len(o.app.Modules) > 0 { // the built-in workloads trap on purpose
		b.addTraps(r.Verdict.Calls)
	}
	b.addCommand(r.Command)
	r.reach = o.reachOf(&r.Verdict)
	b.reach = b.reach.Plus(r.reach)

	if (o.budget > 0 || b.shard.Text != "") && r.Dir != "" && r.cause() == "" { // a campaign would fill the disk
		err, r.Dir = os.RemoveAll(r.Dir), ""
	}
	b.recordRun(&r)
	o.junit.Add(r.junitCase(&o.junit, fmt.Sprintf("seed %d", seed)))
	isNotable := r.Verdict.Judgement != verdict.Agreed || r.Differs != "" || (r.Traced && r.Inexact != "")
	if !b.long() || isNotable || b.out.json {
		b.out.line(seed, r)
	}
	return err
}

func (b *batch) addWarnings(r *chaosRun) {
	if r.Verdict.Judgement != verdict.Agreed {
		return
	}
	for _, warning := range r.Verdict.Warnings {
		text := b.out.terms.Render(wording.Of(&r.Verdict, warning))
		b.listFor(warning).Add(strconv.FormatUint(r.Plan.Seed, 10), text)
	}
}

// unsuccessfulMethod matches a warning of check.NeverSucceeded, and captures the method's title.
var unsuccessfulMethod = regexp.MustCompile(`^(\S+)(?: \(\w+\))? never succeeded: `)

// listFor returns the list that takes a run's warning.
func (b *batch) listFor(warning string) *cli.RepeatedWarnings {
	found := unsuccessfulMethod.FindStringSubmatch(warning)
	if found == nil || !b.out.isForReader() {
		return &b.warnings
	}

	if b.unsuccessful == nil {
		b.unsuccessful = map[string]*cli.RepeatedWarnings{}
	}
	if b.unsuccessful[found[1]] == nil {
		b.unsuccessful[found[1]] = new(cli.RepeatedWarnings)
	}
	return b.unsuccessful[found[1]]
}

// sayWarnings prints the warnings of the runs that agreed, except of a method that has succeeded in another run.
func (b *batch) sayWarnings() {
	b.out.warnings(&b.warnings)
	for _, method := range slices.Sorted(maps.Keys(b.unsuccessful)) {
		hasSucceeded := func(s check.Success) bool { return s.Method == method && s.Succeeded > 0 }
		if !slices.ContainsFunc(b.sum.Successes, hasSucceeded) {
			b.out.warnings(b.unsuccessful[method])
		}
	}
}

// batchEnd is the result of a batch.
type batchEnd struct {
	judgement verdict.Verdict
	// interruption says why seeds that were asked for have not run, and note how a batch without that fault ended.
	interruption, note string
	// shortfall says why the batch misses --fail-on never-succeeded, or why its search cannot pass, or is "".
	shortfall string
	// next is the command that goes on with the seeds that are left, or "".
	next    string
	figures string
	// page is the path of the campaign's page, or "".
	page string
}

func (e *batchEnd) sentence(b *batch, wanted []history.MarkName) string {
	text := ""
	for _, clause := range []string{e.interruption + e.note, e.shortfall} {
		if clause != "" {
			text += strings.ToUpper(clause[:1]) + clause[1:] + ". "
		}
	}
	return text + b.sum.Sentence(wanted)
}

// concludeBatch completes end, prints and records the result of b, and returns its judgement.
func (o *chaosCommand) concludeBatch(b *batch, paths campaign.Paths, end batchEnd) verdict.Verdict {
	state := campaign.Finished
	switch {
	case end.interruption != "":
		state = campaign.Interrupted
	case b.shard.Len(b.seeds) == 0:
		end.note = fmt.Sprintf("shard %s has none of the seeds %s, so it tested nothing", b.shard.Shard, b.seeds)
	case b.next() == 0:
	case o.interrupted() || len(b.pending) > 0:
		end.interruption, state = "interrupted after "+b.done(), campaign.Interrupted
	case b.seeds.Open:
		end.note, state = fmt.Sprintf("the budget of %v ended after %s", o.budget, b.done()), campaign.OutOfTime
	default:
		end.interruption, state = fmt.Sprintf("the budget of %v ended after %s, so the batch cannot pass "+
			"(--seeds %d- asks only for as many as fit)", o.budget, b.done(), b.seeds.First), campaign.OutOfTime
	}
	if b.next() != 0 {
		end.next = withFlag(b.command, "--seeds "+b.seeds.From(b.next()).String())
	}
	end.shortfall = cmp.Or(o.shortfall(b), end.shortfall)
	end.judgement = paths.Judge(&b.sum, end.interruption != "" || end.shortfall != "" || b.found.differ > 0)
	b.out.summary(b, paths.Reachable, &end)
	if s := b.shard.Summary; s != nil {
		s.State, s.Next = state, b.next()
	}
	ownDoubt := end.judgement == verdict.Undecided && b.sum.Runs.Of(verdict.Undecided) == b.sum.Untested
	if end.interruption != "" || ownDoubt { // the runs' own cases do not show that
		o.junit.Add(junit.Case{Name: "seeds " + b.seeds.String(), Status: verdict.Undecided,
			Message: end.sentence(b, paths.Reachable), Again: withFlag(b.command, "--seeds "+b.seeds.String())})
	}
	return end.judgement
}

// seedDir returns the name of a seed's report directory within a batch.
func seedDir(seed uint64) string { return seedDirPrefix + strconv.FormatUint(seed, 10) }

const seedDirPrefix = "seed-"

// checkSeedDirs returns an error if --out already holds a report for a seed from first to last.
func (o *chaosOptions) checkSeedDirs(first, last uint64) error {
	if o.out == "" {
		return nil
	}
	entries, err := os.ReadDir(o.out)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	for _, e := range entries {
		text, ok := strings.CutPrefix(e.Name(), seedDirPrefix)
		if seed, err := strconv.ParseUint(text, 10, 64); ok && err == nil && first <= seed && seed <= last {
			return fmt.Errorf("--out: %s holds a report of seed %d already", o.out, seed)
		}
	}
	return nil
}
