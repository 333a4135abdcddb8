package fuzzcmd

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/fsmcmd"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/testcmd"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// With --shard, a search is one host's part of a campaign. This file copies its result into the shard's summary, from
// which cluster chaos merge computes one verdict.

// addToShard puts the result of a search into the shard's summary, if there is one. report is the path of the HTML
// page, or "". accepted is the sentence that Result.CountAccepted has returned.
func (f *fuzzOutput) addToShard(r *runner.Result, report, accepted string) {
	s := f.opts.shard.Summary
	if s == nil {
		return
	}

	s.State = campaign.Finished
	if r.Interrupted {
		s.State = campaign.Interrupted
	}
	s.Runs.Add(r.Verdict)
	s.Steps = r.Steps

	// Count the faults and each method's successes, so that the merge can tell which never occurred in any shard.
	s.Marks, s.Struck = map[history.MarkName]uint64{}, map[string]uint64{}
	for _, fault := range sequence.Faults {
		if !f.cfg.Off.Has(fault) {
			s.Struck[string(fault)] = r.Faults[fault]
		}
	}
	for _, c := range r.Canisters {
		for _, m := range c.Methods {
			name := history.MarkName(c.Name + "." + m.Name)
			s.Reachable, s.Marks[name] = append(s.Reachable, name), m.Succeeded+m.Served
		}
	}

	// The notice says what this shard has not checked.
	if !JudgesProperties(r) && !f.cfg.RequiresTwins() {
		s.Notice = testcmd.WhyNotJudged(&f.opts.spec, f.opts.modules)
	}
	if notice := r.NativeRunNotice(); notice != "" {
		s.Notice = strings.TrimSpace(fmt.Sprintf("%s In shard %s, %s.", s.Notice, s.Shard, notice))
	}
	if r.WithoutModule {
		fsmcmd.AddToShard(&s.Summary, r)
	}
	if !strings.Contains(s.Notice, accepted) {
		s.Notice = strings.TrimSpace(fmt.Sprintf("%s In shard %s, %s.", s.Notice, s.Shard, accepted))
	}

	// Each finding has an example, with the command that repeats it.
	search := campaign.Example{Seed: r.Seed, Again: searchCommand(f.cmd, r)}
	if report != "" {
		search.Report = filepath.Base(report)
	}
	if r.Verdict == verdict.Undecided {
		s.AddFinding(wording.Words("the search was undecided"), r.Wording(), verdict.Undecided, search)
	}
	for _, v := range r.Violations {
		e := search
		if v.File != "" {
			e.Again, e.Sequence = f.opts.replayCommand("", f.replayFlags(r, v)...), filepath.Base(v.File)
		}

		sentence := v.Wording()
		if v.Field != nil { // field differences with the same cause have the same sentence, so name the field
			sentence = wording.Format("%s (%s)", sentence, wording.Verbatim(v.Field.Name+": "+v.Differences()))
		}
		if v.Confirmed {
			s.AddFinding(ViolationName(v), sentence, verdict.Violation, e)
		}
	}
}

// isWholeSearch reports whether r has all findings that the search could make. It does not after a replay, in one of
// several shards, or if the search has ended early.
func (f *fuzzOutput) isWholeSearch(r *runner.Result) bool {
	endedEarly := r.Interrupted || len(r.Consequences()) > 0 && !f.cfg.KeepGoing
	return len(f.opts.replays) == 0 && f.opts.shard.Count <= 1 && !endedEarly
}

// ViolationName returns a name for v that is the same for all sequences that break the same rule.
func ViolationName(v *runner.Failure) wording.Text {
	if v.Field != nil {
		return wording.Format("%s of %s (field)", wording.Verbatim(v.Field.Name), wording.Verbatim(v.Canister))
	}
	if v.Key != "" {
		return wording.Format("%s (%s)", wording.Verbatim(v.Key), v.Problem)
	}
	return wording.Format("%s (%s)", v.SubjectWording(), v.Problem)
}
