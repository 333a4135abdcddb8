package preflight

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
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
	// enum turns "A B=5" into constants. One without a number has its position.
	enum := func(constants string) hints.Enums {
		names := map[string]string{}
		for i, constant := range strings.Fields(constants) {
			name, number, _ := strings.Cut(constant, "=")
			names[cmp.Or(number, strconv.Itoa(i))] = name
		}
		return hints.Enums{"State": names}
	}

	for _, tc := range []struct{ before, now, moved string }{
		{"Open Paid numStates", "Open Paid Sent numStates", ""},
		{"Open Paid NumStates", "Open Paid Sent NumStates", ""},
		{"Open Paid StateCount", "Open Paid Sent StateCount", ""},
		{"Open Paid", "Pending Paid", ""},
		{"DefaultPage=32 MaxPage=64", "DefaultPage=32 MaxPage=100", ""},
		{"NotFound=100 Denied=101", "NotFound=100 Denied=200", "200 for the constant Denied, and not 101"},
		{"Open Paid Timeout", "Open Paid Timeout=10", "10 for the constant Timeout, and not 2"},
		{"Open Paid", "Open Approved Paid", "2 for the constant Paid, and not 1"},
		{"Open Paid", "Open Paid=10", "10 for the constant Paid, and not 1"},
		{"Open Paid MaxState", "Open Paid Sent MaxState", ""},
		{"Minor Major NumSeverities", "Minor Major Fatal NumSeverities", ""},
		{"MinPrice MaxPrice", "MinPrice MeanPrice MaxPrice", "2 for the constant MaxPrice, and not 1"},
		{"ByName ByCount", "ByName ByDate ByCount", "2 for the constant ByCount, and not 1"},
		{"StateSum StateCount", "StateSum StateMean StateCount", "2 for the constant StateCount, and not 1"},
	} {
		got := renumbering("OrderState", enum(tc.before).Listed("State"), enum(tc.now), "State")
		if strings.TrimPrefix(got, "now has the number ") != tc.moved {
			t.Errorf("%s to %s: got %q, want %q", tc.before, tc.now, got, tc.moved)
		}
	}
}

func TestSuccessor(t *testing.T) {
	place := func(method, enum string) hints.Place {
		return hints.Place{Method: method, Result: true, Path: []string{"0", "status"}, Enum: enum}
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
