package preflight

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

func wantWarnings(t *testing.T, old, next *program.Program, want ...string) {
	t.Helper()
	if silent, warnings := clientBreaks(old, next); silent != nil || !slices.Equal(warnings, want) {
		t.Errorf("got the silent breaks %q and the warnings %q, want the warnings %q", silent, warnings, want)
	}
}

func TestRemovedMethodsOnlyWarn(t *testing.T) {
	old := &program.Program{Updates: []string{"put", "len"}, Queries: []string{"all_names", metadata.InspectExport},
		Sections: map[string][]byte{metadata.NamesSection: []byte(`{"methods":{"all_names":"AllNames"}}`)}}

	wantWarnings(t, old, &program.Program{Updates: []string{"put", "added"}, Queries: []string{"len", "all_names"}})
	wantWarnings(t, old, &program.Program{Updates: []string{"len"}},
		"the upgrade removes the method AllNames, so calls of it fail",
		"the upgrade removes the method put, so calls of it fail")
	wantWarnings(t, &program.Program{Queries: []string{"invariant_total"}}, &program.Program{},
		"the upgrade removes the invariant invariant_total, so nothing checks its rule")
}

func TestRenumbering(t *testing.T) {
	before := map[uint64]string{0: "Open", 1: "Paid", 2: "numStates"}
	for name, tc := range map[string]struct {
		now  map[uint64]string
		want string
	}{
		"appended": {now: map[uint64]string{0: "Open", 1: "Paid", 2: "Sent", 3: "numStates"}},
		"renamed":  {now: map[uint64]string{0: "Pending", 1: "Paid"}},
		"inserted": {now: map[uint64]string{0: "Open", 1: "Approved", 2: "Paid"},
			want: "now has the number 2 for the constant Paid, and not 1"},
	} {
		if got := renumbering(before, tc.now); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
