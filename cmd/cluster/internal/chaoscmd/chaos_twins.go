package chaoscmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// twinProblems returns the checks that --fail-on adds to a campaign's search.
func (o *chaosOptions) twinProblems() (sequence.Set[sequence.Problem], error) {
	problems, err := sequence.ParseFailOn(o.searchChecks())
	if err != nil || slices.ContainsFunc(problems, func(p sequence.Problem) bool { return !p.NeedsTwins() }) {
		return nil, fmt.Errorf("invalid --fail-on: want %s or %s, or %s", sequence.ProblemNondeterminism,
			sequence.ProblemSnapshots, sequence.ProblemNeverSucceeded)
	}
	return problems, nil
}

var errNoSearch = errors.New("--fail-on is for the search of a campaign, which needs --seeds or --budget, " +
	"a Go package, and no calls, corpus, command or --data of yours. cluster fuzz takes it too")

// sayTwins reports what the twins of a campaign's first search have compared. The seeds do not make up for a check that
// is undecided, so that ends the campaign if the check is required.
func sayTwins(b *batch, r *runner.Result, isRequired bool) error {
	if isRequired && r.Verdict == verdict.Undecided && !r.Interrupted {
		return &cli.ExitError{Code: cli.ExitUndecided,
			Err: errors.New("the search is undecided: " + r.Terms.Render(r.Wording()))}
	}
	for _, w := range r.Warnings {
		if w.Problem.NeedsTwins() {
			b.out.say("warning: " + r.Terms.Render(w.Brief()))
		}
	}
	if r.Verdict == verdict.Held {
		r.CountAccepted(false) // this search is short
		b.out.say("the search: " + r.Terms.Render(r.Wording()))
	}
	return nil
}

// noteSearched takes each raft.FSM that the search has judged out of the notice of the verdicts. That needs its source.
func (o *chaosCommand) noteSearched(out *chaosOutput) {
	searched := slices.Collect(maps.Keys(application.PackageDirs(o.own.Modules)))
	out.notJudged = testcmd.WithFSMNotice(testcmd.NotJudged(&o.own, o.app.Modules, o.app.Canisters), o.app.Modules,
		searched...)
}

// mayOnlySelectFSM reports whether --fail-on can have a meaning without a search: the command that repeats a seed of a
// campaign must select the same raft.FSM.
func (o *chaosOptions) mayOnlySelectFSM() bool {
	return len(o.own.Modules) > 0 && slices.Equal(o.searchChecks(), []string{string(sequence.ProblemSnapshots)})
}

// selectFSM applies --fail-on snapshots to the choice of programs. It fails if the flag has no effect on a single run.
func (o *chaosOptions) selectFSM(ctx context.Context, c *cobra.Command) error {
	problems, _ := o.twinProblems() // check has reported any error
	if problems.Has(sequence.ProblemSnapshots) || sequence.FailsOnSnapshots(o.own.Corpus) {
		o.own.SelectFSM(ctx, cli.SlowSteps(c))
	}
	if len(o.searchChecks()) > 0 && o.seeds == "" && !o.own.PreferFSM {
		return errNoSearch
	}
	return nil
}
