package application

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

func TestRunsNameDoubtfulGetters(t *testing.T) {
	machine := metadata.FSM{Getters: []string{"len", "cached"}}
	m, err := workload.ParseModule("kv", fmt.Appendf(nil, `(module (@custom %q %q) (@custom %q %q))`,
		metadata.FSMSection, machine.Encode(),
		program.PrivateSection+metadata.PairMetadata, metadata.SkipExport+"\ncached"))
	if err != nil {
		t.Fatal(err)
	}

	var warnings []string
	a := App{Modules: []workload.Module{m}, Warn: func(text string) { warnings = append(warnings, text) }}
	a.state = new(workload.State) // so that no getter is tried
	if err := a.dropBrokenGetters(); err != nil {
		t.Fatal(err)
	}
	if len(warnings) != 1 || !strings.HasPrefix(warnings[0], "kv.cached gets no generated calls") {
		t.Errorf("got %q, want one warning of kv.cached", warnings)
	}
}
