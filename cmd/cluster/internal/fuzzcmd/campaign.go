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

// recordSearch puts the result of a search into the shard's summary, if it has one. report is the search's page, or "".
// accepted is the result of CountAccepted.
func (f *fuzzOutput) recordSearch(r *runner.Result, report, accepted string) {
	s := f.o.shard.Summary
	if s == nil {
		return
	}
	if s.State = campaign.Finished; r.Interrupted {
		s.State = campaign.Interrupted
	}
	s.Runs.Add(r.Verdict)
	s.Steps = r.Steps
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
	if !JudgesProperties(r) && !f.cfg.RequiresTwins() {
		s.Notice = testcmd.WhyNotJudged(&f.o.own, f.o.modules)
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
	search := campaign.Example{Seed: r.Seed, Again: searchCommand(f.c, r)}
	if report != "" {
		search.Report = filepath.Base(report)
	}
	if r.Verdict == verdict.Undecided {
		s.AddFinding(wording.Words("the search was undecided"), r.Wording(), verdict.Undecided, search)
	}
	for _, v := range r.Violations {
		e := search
		if v.File != "" {
			e.Again, e.Sequence = f.o.replayCommand("", f.replayFlags(r, v)...), filepath.Base(v.File)
		}

		sentence := v.Wording()
		if v.Field != nil { // rows of one cause have the same
			sentence = wording.Format("%s (%s)", sentence, wording.Verbatim(v.Field.Name+": "+v.Differences()))
		}
		if v.Confirmed {
			s.AddFinding(ViolationName(v), sentence, verdict.Violation, e)
		}
	}
}

// isWholeSearch reports whether r has all findings: it is no replay, no shard among others, and has not ended early.
func (f *fuzzOutput) isWholeSearch(r *runner.Result) bool {
	endedEarly := r.Interrupted || len(r.Consequences()) > 0 && !f.cfg.KeepGoing
	return len(f.o.replays) == 0 && f.o.shard.Count <= 1 && !endedEarly
}

// ViolationName is the same for all sequences that break the same rule.
func ViolationName(v *runner.Failure) wording.Text {
	if v.Field != nil {
		return wording.Format("%s of %s (field)", wording.Verbatim(v.Field.Name), wording.Verbatim(v.Canister))
	}
	if v.Key != "" {
		return wording.Format("%s (%s)", wording.Verbatim(v.Key), v.Problem)
	}
	return wording.Format("%s (%s)", v.SubjectWording(), v.Problem)
}
