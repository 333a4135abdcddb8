package fsmcmd

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/logfile"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

// newSupplement returns a judge that builds nothing, for machines with one directive each.
func newSupplement(names ...string) *Supplement {
	s := &Supplement{Target: &runner.Target{}, NoUnitTests: true}
	for _, name := range names {
		canister := &runner.Canister{Module: workload.Module{Name: name}}
		s.Target.Apps = append(s.Target.Apps, &runner.App{Canister: canister,
			FSM: &metadata.FSM{}, Accepted: accept.NewSet(make([]accept.Directive, 1))})
	}
	return s
}

func TestReplayOfLogsCountsTheDirectivesOfAllMachines(t *testing.T) {
	s := newSupplement("a", "b")
	s.isReplay = true
	s.files = map[string][]*logfile.File{"a": {{}}, "b": {{}}}
	if got := s.Add(nil, nil).CountAccepted(false); !strings.Contains(got, "0 of 2 directives") {
		t.Errorf("got %q", got)
	}
}
