package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// earlyOutput collects the output that is printed while a report lacks its point of no return.
type earlyOutput struct {
	report     string
	early, all strings.Builder
}

func (o *earlyOutput) hasCertain() bool {
	verdict, _ := os.ReadFile(filepath.Join(o.report, report.VerdictFile))
	return bytes.Contains(verdict, []byte(`"certain"`))
}

func (o *earlyOutput) Write(text []byte) (int, error) {
	if !o.hasCertain() {
		o.early.Write(text)
	}
	return o.all.Write(text)
}

// The search for the point of no return takes most of a failing run, so the failure must not wait for it.
func TestFailureIsShownBeforeItsPointOfNoReturn(t *testing.T) {
	longtest.Require(t, "runs some forty simulations")
	facility.Require(t, sim.Exact(), facility.Ptrace)

	for name, c := range map[string]struct {
		args        []string
		early       string
		printsItToo bool
	}{
		"needs no faults": {args: []string{"--module", "leases=../../examples/leases/buggy", "--seed", "3"},
			early: "\nagain "},
		"needs the cluster": {args: []string{"--plant", "canary", "--seed", "1"}, early: "VIOLATION", printsItToo: true},
	} {
		t.Run(name, func(t *testing.T) {
			out := &earlyOutput{report: t.TempDir()}
			var stderr strings.Builder
			args := append([]string{"chaos", "--out", out.report}, c.args...)
			code := cli.Execute(t.Context(), newRootCommand(), cli.Streams{Out: out, Err: &stderr}, args)

			printed := strings.Contains(out.all.String(), "\ncertain  ")
			if code != 1 || !out.hasCertain() || printed != c.printsItToo {
				t.Fatalf("exit code %d, in the report: %v\n%s%s", code, out.hasCertain(), &out.all, &stderr)
			}
			if !strings.Contains(out.early.String(), c.early) {
				t.Errorf("%q has waited for the search. Before it came only:\n%s", c.early, &out.early)
			}
		})
	}
}
