package preflight

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/goprogram/hints"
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
	for _, sentinel := range []string{"numStates", "NumStates", "StateCount"} {
		before := map[uint64]string{0: "Open", 1: "Paid", 2: sentinel}
		for name, tc := range map[string]struct {
			now  map[string]string
			want string
		}{
			"appended": {now: map[string]string{"0": "Open", "1": "Paid", "2": "Sent", "3": sentinel}},
			"renamed":  {now: map[string]string{"0": "Pending", "1": "Paid"}},
			"inserted": {now: map[string]string{"0": "Open", "1": "Approved", "2": "Paid"},
				want: "now has the number 2 for the constant Paid, and not 1"},
			"spread": {now: map[string]string{"0": "Open", "10": "Paid"},
				want: "now has the number 10 for the constant Paid, and not 1"},
		} {
			if got := renumbering(before, tc.now); got != tc.want {
				t.Errorf("%s, with %s: got %q, want %q", name, sentinel, got, tc.want)
			}
		}
	}
}

func TestSuccessor(t *testing.T) {
	place := func(method, enum string) hints.Place {
		return hints.Place{Method: method, Result: true, Path: []string{"0", "status"}, Hint: hints.Hint{Enum: enum}}
	}
	old := place("get", "desk.Status")
	for name, tc := range map[string]struct {
		now, want hints.Place
		methods   []string
	}{
		"a renamed type":     {place("get", "desk.State"), place("get", "desk.State"), []string{"get"}},
		"a removed method":   {place("list", "desk.Status"), place("list", "desk.Status"), []string{"list"}},
		"a new first method": {place("all", "desk.Status"), old, []string{"all", "get"}},
	} {
		got := successor(old, []hints.Place{tc.now}, tc.methods)
		if got.Method != tc.want.Method || got.Enum != tc.want.Enum {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
	}
}
