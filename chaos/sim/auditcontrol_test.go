//go:build cgo && linux

package sim

import (
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/node"
)

// refusedControl names the seams in which the replay's machine does not apply the control's rounds, which have no term.
const refusedControl = "refused-control"

func init() {
	testSeams[refusedControl] = func() *Seams {
		return &Seams{Replays: true, Machine: func(_ int, m node.Machine) node.Machine { return refusesControl{m} }}
	}
}

type refusesControl struct{ node.Machine }

func (m refusesControl) Apply(entry *raft.Log) any {
	if entry.Term == 0 {
		return nil
	}
	return m.Machine.Apply(entry)
}

func TestAuditControlIsAccountedFor(t *testing.T) {
	for _, c := range []struct {
		name, plant, memory, limits string
		judgement                   verdict.Verdict
		ending                      string
	}{
		{name: "runs", memory: "(memory 1)", judgement: verdict.Agreed, ending: "held. NO UPDATE REPLIED"},
		{name: "runs after new limits", memory: "(memory 1)", limits: "Fuel=5000000", judgement: verdict.Agreed,
			ending: "held. NO UPDATE REPLIED"},
		{name: "cannot run", memory: "(memory 1)", plant: refusedControl, judgement: verdict.Undecided,
			ending: "the control of the memory audit could not run: an empty round was not applied"},
		{name: "skipped", judgement: verdict.Agreed,
			ending: "Not run: the control of the memory audit, since no canister has a live memory."},
	} {
		m, err := workload.ParseModule("app", []byte(`(module `+c.memory+` (func (export "canister_update put")))`))
		if err != nil {
			t.Fatal(err)
		}
		m.Limits = c.limits
		load := &workload.Load{Name: "app", Text: []byte(`{"canister":"app","method":"put"}`),
			Modules: []workload.Module{m}}
		v := testPool(t).Run(t.Context(), Job{Plant: c.plant, Load: load, Plan: parse(t,
			"lockstep-plan 1\nseed 1\ntime run=1s quiet=8s\nworkload name=app clients=1 operations=1 rate=50\n"+
				"replica 1\nreplica 2\n")}).Result.Verdict
		listed := strings.Contains(v.Sentence, "Not run")
		if v.Judgement != c.judgement || !strings.Contains(v.Sentence, c.ending) || listed != (c.name == "skipped") {
			t.Errorf("%s: %s", c.name, v.Sentence)
		}
	}
}
