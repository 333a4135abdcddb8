package dryrun

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

func TestClientWarnings(t *testing.T) {
	old := &program.Program{Updates: []string{"put", "len"}, Queries: []string{"all_names", metadata.InspectExport},
		Sections: map[string][]byte{metadata.NamesSection: []byte(`{"methods":{"all_names":"AllNames"}}`)}}

	moved := &program.Program{Updates: []string{"put", "added"}, Queries: []string{"len", "all_names"}}
	expect(t, "no method of the user's is gone", ClientWarnings(old, moved), nil)

	expect(t, "two are gone", ClientWarnings(old, &program.Program{Updates: []string{"len"}}), []string{
		"the upgrade removes the method AllNames, so calls of it fail",
		"the upgrade removes the method put, so calls of it fail",
	})
}

func TestRemovedInvariant(t *testing.T) {
	expect(t, "warnings", ClientWarnings(&program.Program{Queries: []string{"invariant_total"}}, &program.Program{}),
		[]string{"the upgrade removes the invariant invariant_total, so nothing checks its rule"})
}
