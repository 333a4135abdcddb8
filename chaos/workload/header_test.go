package workload

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
)

func TestVerdictNamesMethodsLeftOut(t *testing.T) {
	load := &Load{Modules: []Module{{Name: "a", LeftOut: []string{"Watch", "Range"}}, {Name: "b"}}}
	log := &history.Log{Header: history.Header{Replicas: 3, Canisters: load.Canisters(), Parameters: HeaderParameters(load)}}
	verdict := check.Judge(t.Context(), log, check.Config{})
	if want := "WARNING: no message can call a.Watch, a.Range"; !strings.Contains(verdict.WarningText(), want) {
		t.Errorf("the warnings are %q, want %s", verdict.Warnings, want)
	}
}
