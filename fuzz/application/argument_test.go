package application

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
)

func TestNamedInitOfOneModule(t *testing.T) {
	const did, five = `(@custom "icp:public candid:service" "service : (int) -> {}")`, "DIDL\x00\x01\x7c\x05"
	for _, tc := range []struct{ section, value, want string }{
		{did, "m=(5)", five},
		{did, "(5)", five},
		{"", "m=(5)", five},
		{"", "m=5", "m=5"},
		{"", "other=(5)", "other=(5)"},
	} {
		m, err := workload.ParseModule("m", []byte(`(module `+tc.section+` (func (export "canister_update put")))`))
		if err != nil {
			t.Fatal(err)
		}
		modules := []workload.Module{m}
		a := &App{Spec: Spec{Inits: []string{tc.value}}, Modules: modules}
		if err := a.giveArguments(modules, nil); err != nil || string(modules[0].Arg) != tc.want {
			t.Errorf("--init %s with %q: got %q, %v", tc.value, tc.section, modules[0].Arg, err)
		}
	}
}

func TestOnlyGoPackagesTakeJSON(t *testing.T) {
	const want = "DIDL\x00\x02\x7b\x71\x05\x03a=b"
	for marker, isGo := range map[string]bool{`(@custom "icp:public lockstep:go" "app")`: true, "": false} {
		m, err := workload.ParseModule("m", []byte(`(module `+marker+` (func (export "canister_update put"))
			(@custom "icp:public candid:service" "service : (nat8, text) -> { put : (nat8, text) -> () }"))`))
		if err != nil {
			t.Fatal(err)
		}
		for text, valid := range map[string]bool{`(5, "a=b")`: true, `[5, "a=b"]`: isGo} {
			modules := []workload.Module{m}
			a := &App{Spec: Spec{Inits: []string{text}}, Modules: modules}
			if err := a.giveArguments(modules, nil); (err == nil) != valid || valid && string(modules[0].Arg) != want {
				t.Errorf("Go package %t: --init %s: got %q, %v", isGo, text, modules[0].Arg, err)
			}
			if c, err := parseCall("put "+text, modules, false); (err == nil) != valid || valid && string(c.Arg) != want {
				t.Errorf("Go package %t: --call put %s: got %q, %v", isGo, text, c.Arg, err)
			}
		}
	}
}
