package chaoscmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

func isNeverSucceeded(word string) bool {
	return strings.EqualFold(strings.TrimSpace(word), string(sequence.ProblemNeverSucceeded))
}

// needsUpdates reports whether --fail-on asks for a success of every update.
func (o *chaosOptions) needsUpdates() bool { return slices.ContainsFunc(o.failOn, isNeverSucceeded) }

// searchChecks returns the other words of --fail-on, which are for the search of a campaign.
func (o *chaosOptions) searchChecks() []string {
	return slices.DeleteFunc(slices.Clone(o.failOn), isNeverSucceeded)
}

// checkNeedsUpdates returns an error if --fail-on never-succeeded would have nothing to judge.
func (o *chaosOptions) checkNeedsUpdates() error {
	switch {
	case !o.needsUpdates():
	case len(o.own.Modules) == 0 && o.own.Data == "":
		return errors.New("--fail-on never-succeeded is for --module or --data")
	case o.command.args != nil && !o.own.HasMessages():
		return errors.New("--fail-on never-succeeded judges the run's own clients, not a command: give them calls")
	case o.shrink:
		return errors.New("--fail-on never-succeeded does not go with --shrink: it is no violation")
	}
	return nil
}

// reachOf splits the successes of a run into updates and queries.
func (o *chaosCommand) reachOf(v *check.Verdict) (r campaign.Reach) {
	for _, s := range v.Successes.Plus(o.expected) {
		for _, m := range o.app.Modules {
			switch method, isOwn := strings.CutPrefix(s.Method, m.Name+"."); {
			case !isOwn:
			case slices.Contains(m.Queries, method):
				r.Queries = append(r.Queries, s)
			case slices.Contains(m.Updates, method):
				r.Updates = append(r.Updates, s)
			}
		}
	}
	return r
}

// expectedUpdates returns the updates that the clients are to call, without counts: a short run may miss one.
func (o *chaosCommand) expectedUpdates() (check.Successes, error) {
	if isAlone := o.command.args != nil && !o.own.HasMessages(); isAlone {
		return nil, nil
	}
	given, err := o.app.GivenCalls()
	if err != nil {
		return nil, err
	}

	// A run that generates its calls lists all methods of its header, under the names that it gives to its own counts.
	header := history.Header{Parameters: []history.Parameter{history.GeneratedCalls}, GoMethods: map[string]string{}}
	for _, m := range o.app.Modules {
		header.Canisters = append(header.Canisters, m.Name)
		methods := m.GeneratedUpdates()
		if given != nil {
			methods = slices.DeleteFunc(slices.Clone(m.Updates), func(method string) bool {
				isGiven := func(c workload.Message) bool { return c.Canister == m.Name && c.Method == method }
				return !slices.ContainsFunc(given, isGiven)
			})
		}
		for _, method := range methods {
			header.GoMethods[m.Name+"."+method] = cmp.Or(m.GoMethods[method], method)
		}
	}

	// An update that is named like a property has no name there.
	return slices.DeleteFunc(check.SuccessesOf(nil, &header), func(s check.Success) bool { return s.Name == "" }), nil
}

// shortfallOf returns the reason why runs with this reach miss --fail-on never-succeeded, or "".
func (o *chaosOptions) shortfallOf(r campaign.Reach) string {
	if !o.needsUpdates() {
		return ""
	}
	return r.Shortfall()
}

// requireUpdates makes the last run of a plan undecided if it has agreed, but the runs together miss
// --fail-on never-succeeded.
func (o *chaosCommand) requireUpdates(r *chaosRun) {
	why := o.shortfallOf(r.reach)
	if why == "" || r.Verdict.Judgement != verdict.Agreed {
		return
	}

	v := &r.Verdict
	v.Judgement = verdict.Undecided
	v.Sentence = wording.Record(v, wording.Format("UNDECIDED: %s. The checks held.%s%s", why, v.Successes.Sentence(),
		wording.Of(v, v.WarningText())))
	r.Rerun = withFlag(r.Rerun, "--fail-on "+string(sequence.ProblemNeverSucceeded))
}

// shortfall returns the reason why a batch misses --fail-on never-succeeded, or "". One of several shards leaves that
// to the merge.
func (o *chaosCommand) shortfall(b *batch) string {
	why := o.shortfallOf(b.reach)
	if b.whole == 0 || b.sum.Runs.Of(verdict.Violation) > 0 {
		return ""
	}
	if why != "" && b.shard.Count > 1 && o.out != "" {
		b.out.say("in this shard, " + why + ": cluster chaos merge judges that over all shards")
		return ""
	}
	return why
}

// neverSucceeded prints the updates that never succeeded, unless a violation matters more. The caller must hold mu.
func (t *chaosOutput) neverSucceeded(r campaign.Reach, j verdict.Verdict) {
	if names := r.NeverSucceeded(); names != "" && (j == verdict.Agreed || j == verdict.Undecided) {
		fmt.Fprintln(t.w, cli.Hang(t.w, testcmd.BriefLabel("never"), "succeeded: "+names))
	}
}

// addReach adds the counts of updates and queries to the fields of a JSON object.
func addReach(fields map[string]any, r campaign.Reach) {
	if r.Updates != nil {
		fields["updates"] = r.Updates
	}
	if r.Queries != nil {
		fields["queries"] = r.Queries
	}
}
