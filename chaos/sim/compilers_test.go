package sim

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/cpu"
)

// TestCompilersAgree: a replica that changes its compiler among crashes has the roots of those that keep theirs, and the
// run repeats. The first run has an empty module cache.
func TestCompilersAgree(t *testing.T) {
	exactly(t)
	p := parse(t, `lockstep-plan 1
seed 20
time run=4s quiet=20s window=2s
workload name=bank seed=1 clients=3 rate=60
replica 1 opt=baseline checkpoint=20
replica 2 opt=tiered checkpoint=25
replica 3 opt=speed checkpoint=30
at 1s for 200ms crash nodes=2
at 2.5s for 200ms crash nodes=leader
`)
	pool := &Pool{Dir: testPool(t).Dir, Modules: t.TempDir()}
	logs := filepath.Join(t.TempDir(), "logs")

	o := pool.Run(t.Context(), Job{Plan: p, Logs: logs, Twice: true})
	agree(t, o)
	if o.Differs != "" || o.Inexact != "" {
		t.Errorf("the run does not repeat: %s %s", o.Differs, o.Inexact)
	}

	text, err := os.ReadFile(logs)
	if err != nil {
		t.Fatal(err)
	}
	if cpu.X86.HasAVX2 && !strings.Contains(string(text), "module optimized") {
		t.Error("replica 2 did not switch")
	}
}
