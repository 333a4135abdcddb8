package plant

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// When a defect's plan fails on unguarded raft, the violation is attributed to that defect, with its public issue if
// there is one.
func TestDefectsAreAttributed(t *testing.T) {
	pool := testPool(t)
	for name, test := range map[string]struct {
		want  Defect
		words string
	}{
		"raft-bad-checkpoint-panic": {BadCheckpoint, "bad-checkpoint-panic, hashicorp/raft issue #85"},
		"raft-unread-snapshot":      {UnreadSnapshot, "unread-snapshot, hashicorp/raft issue #212"},
		"raft-hung-store":           {HungStore, "hung-store, hashicorp/raft issue #503"},
		"raft-store-error-wedge":    {StoreErrorWedge, "store-error-wedge, hashicorp/raft issue #612"},
		"raft-heartbeat-term":       {HeartbeatTerm, "heartbeat-changes-term, hashicorp/raft issue #695"},
		"raft-transfer-wedge":       {TransferWedge, "transfer-without-end, hashicorp/raft issue #696"},
		"raft-install-livelock":     {InstallLivelock, "install-livelock, hashicorp/raft issue #697"},
		"raft-unsynced-snapshot":    {UnsyncedSnapshot, "unsynced-snapshot, hashicorp/raft issue #744"},
		"raft-stale-install":        {StaleInstall, "stale-install"},
		"raft-pipeline-wedge":       {PipelineWedge, "pipeline-wedge"},
		"raft-stale-commit":         {StaleCommit, "stale-commit"},
		"raft-forgotten-term":       {ForgottenTerm, "forgotten-term"},
	} {
		t.Run(name, func(t *testing.T) {
			want := test.want
			if got := want.Words(); got != test.words {
				t.Errorf("%q, want %q", got, test.words)
			}
			i := slices.IndexFunc(All(), func(p Plant) bool { return p.Name == name })
			seen := map[Defect]int{}
			for seed := range uint64(20) {
				p, err := All()[i].Plan(seed + 1)
				if err != nil {
					t.Fatal(err)
				}
				causes := Causes(pool.Run(t.Context(), sim.Job{Plan: p, Plant: name}))
				if slices.Contains(causes, want) {
					return
				}
				for _, d := range causes {
					seen[d]++
				}
			}
			t.Errorf("20 runs were attributed to %v, none to %s", seen, want)
		})
	}
}

// Violations without the traces of a known defect, and passing runs, are attributed to no defect.
func TestNothingIsAttributedWithoutTraces(t *testing.T) {
	w := newObserver()
	stands := &check.Verdict{Judgement: verdict.Violation, Leading: "liveness", Findings: []check.Finding{
		{Checker: "liveness", State: check.Broken, Violation: &check.Violation{Checker: "liveness", Sentence: "node 1 is at round 3 of 9", Nodes: []int{1}}}}}
	install := func(term uint64) {
		for range againAndAgain {
			w.event(&history.Event{Kind: history.Installed, Node: 1, Index: 10, Term: term})
		}
	}
	for i := range uint64(12) {
		w.event(&history.Event{Kind: history.Appended, Node: 1, Index: i + 1, Term: 2})
	}
	install(2)
	if got := w.causes(stands); got != nil {
		t.Errorf("a log that holds the checkpoint's last entry: %v", got)
	}
	w.event(&history.Event{Kind: history.Appended, Node: 1, Index: 13, Term: 2})
	install(3)
	if got := w.causes(stands); !slices.Equal(got, []string{string(InstallLivelock)}) {
		t.Errorf("a log that contradicts it: %v", got)
	}
	if got := w.causes(&check.Verdict{Judgement: verdict.Agreed, Leading: "liveness",
		Findings: stands.Findings}); got != nil {
		t.Errorf("an agreed run: %v", got)
	}
}

// noPreVotes names the layers of raft-unread-snapshot without its defect.
const noPreVotes = "no-pre-votes"

func findWithControls(name string) (*sim.Seams, error) {
	if name == noPreVotes {
		return beforePreVotes(newObserver()), nil
	}
	if seams := controls[name]; seams != nil {
		return seams(), nil
	}
	return Find(name)
}

// The unread snapshot is what stops the follower: the same plan ends well if raft reads it, as 1.7.3 does.
func TestReadSnapshotStopsNobody(t *testing.T) {
	p, err := All()[slices.IndexFunc(All(), func(p Plant) bool { return p.Name == "raft-unread-snapshot" })].Plan(1)
	if err != nil {
		t.Fatal(err)
	}
	o := testPool(t).Run(t.Context(), sim.Job{Plan: p, Plant: noPreVotes})
	if v := o.Result.Verdict; v.Judgement != verdict.Agreed && len(Causes(o)) == 0 { // bare raft has other defects
		t.Errorf("%s %v", v.Sentence, o.Err)
	}
	t.Log(o.Result.Verdict.Sentence)
}
