package goterms

import (
	"testing"

	"github.com/lockstep-raft/lockstep/internal/gopackage/gonames"
)

func TestText(t *testing.T) {
	terms := Terms{"my.locks": gonames.OfInterface("service : {}\n// Go methods: AddIDs InvariantOneHolder Invariants\n")}
	for _, tc := range []struct{ name, text, want string }{
		{"a property", "my.locks.invariant_one_holder failed", "my.locks.InvariantOneHolder failed"},
		{"an irregular property", "my.locks.invariant_all is false", "my.locks.Invariants is false"},
		{"the end of a sentence", "calls my.locks.add_ids.", "calls my.locks.AddIDs."},
		{"a name", `install canister my.locks: canister "my.locks" is stopped`,
			`install program my.locks: program "my.locks" is stopped`},
		{"a flag", "cluster limits --canister my.locks Fuel=1", "cluster limits --program my.locks Fuel=1"},
		{"an argument", `9 bytes of argument: "DIDL\x00\"" and more`, "9 bytes of argument and more"},
		{"another program", "canister my.locks2: other.add_ids", ""},
		{"paths", "out/my.locks.add_ids my.locks.add_ids/x my.locks.add_ids.txt", ""},
		{"a quotation", `got "my.locks.add_ids \" there is no canister"`, ""},
		{"the program's own words", "panic: the gas canister is empty", ""},
	} {
		if tc.want == "" {
			tc.want = tc.text
		}
		if got := terms.Text(tc.text); got != tc.want {
			t.Errorf("%s: got %s, want %s", tc.name, got, tc.want)
		}
		if got := Terms(nil).Text(tc.text); got != tc.text {
			t.Errorf("%s: got %s without a Go program", tc.name, got)
		}
	}

	const trap = "trapped in canister_update_add_ids: canister trapped: panic: no\nat f\nat canister_update_add_ids"
	if got, want := terms.TrapLine("my.locks", trap), "trapped in AddIDs: panic: no\nat f"; got != want {
		t.Errorf("a trap: got %q, want %q", got, want)
	}

	got := terms.ForScripts("my.locks.invariant_one_holder failed. WARNING: my.locks.add_ids never succeeded")
	if want := "my.locks.invariant_one_holder failed. WARNING: my.locks.AddIDs never succeeded"; got != want {
		t.Errorf("for scripts: got %s, want %s", got, want)
	}
}
