//go:build cgo

package defect_test

import (
	"flag"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/defect"
)

var measureCost = flag.Bool("cost", false, "compare the time of a judgement with that of its upgrade")

// TestCost shows how well Finding.Work estimates the time.
func TestCost(t *testing.T) {
	if !*measureCost {
		t.Skip("needs -cost")
	}
	module, engine := unedited(t), newEngine(t)
	for _, tasks := range []int{10, 1000, 30_000} {
		p := install(t, engine, module, "pointers")
		p.change(1, tasks)

		var w defect.UpgradeWitness
		var work time.Duration
		upgrading, judging := time.Hour, time.Hour
		for range 5 {
			before, began := p.memory(), time.Now()
			r := p.send(fsm.Message{Kind: fsm.KindUpgrade, Module: module.Wasm})
			upgrading = min(upgrading, time.Since(began))

			began = time.Now()
			found, err := w.Judge(before, p.memory())
			judging = min(judging, time.Since(began))
			work = time.Duration(found.Work)
			if r.Status != fsm.StatusReplied || err != nil || found.Loss != "" || len(found.NotCompared) > 0 {
				t.Fatalf("%s: %+v, error %v", r.Status, found, err)
			}
		}
		t.Logf("%d tasks: upgrade %v, judgement %v, estimated as %v", tasks, upgrading, judging, work)
	}
}
