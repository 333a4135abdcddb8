package ctl

import "testing"

func TestEventInGoTerms(t *testing.T) {
	const ofRust, quoted = "module installed canister=rust principal=aaaaa-aa", `failed why="no canister=shop"`
	for text, want := range map[string]string{
		"module installed canister=shop principal=aaaaa-aa round=3": "module installed program=shop round=3",
		"changed by a client what=stop canister=shop":               "changed by a client what=stop program=shop",
		`changed by a client what=limits canister=""`:               "changed by a client what=limits",
		"canisters run slower than this machine could":              "programs run slower than this machine could",
		"the memory of a canister hit a limit of the host":          "the memory of a program hit a limit of the host",
		`a canister failed err="a canister failed"`:                 `a program failed err="a canister failed"`,

		ofRust: ofRust,
		quoted: quoted,
	} {
		if got := eventInGoTerms(text, func(name string) bool { return name == "shop" }); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
