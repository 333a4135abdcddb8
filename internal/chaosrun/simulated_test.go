package chaosrun

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/sim"
)

// A simulation that ended without a result gets a report if it had begun recording.
func TestSimulationWithoutAnAnswer(t *testing.T) {
	p := plan.Generate(1, plan.Shape{})
	const header = `{"format":1,"replicas":3,"seed":1,"plan":"0000000000000001","layer":"sim"}` + "\n"
	for name, recorded := range map[string]bool{"recorded": true, "nothing recorded": false} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if recorded {
				if err := os.WriteFile(filepath.Join(dir, report.HistoryFile), []byte(header), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			failed := errors.New("the simulation was ended after 2m0s")
			o := new(Simulator).conclude(Job{Plan: p, Dir: dir}, &sim.Outcome{Err: failed, Output: "stacks",
				Result: sim.Result{Verdict: check.Failed(failed)}})
			if _, err := os.Stat(filepath.Join(dir, report.PageFile)); (err == nil) != recorded || !errors.Is(o.Err, failed) {
				t.Errorf("the page: %v; the run: %v", err, o.Err)
			}
			if kept, err := os.ReadFile(filepath.Join(dir, report.OutputFile)); err != nil || string(kept) != "stacks" {
				t.Errorf("%q, %v", kept, err)
			}
		})
	}
}
