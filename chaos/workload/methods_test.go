package workload

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// TestMethodsAreChecked: a mistyped method is reported with its line before anything starts. Existing methods are
// accepted.
func TestMethodsAreChecked(t *testing.T) {
	module, err := ParseModule("c", []byte(`(module (func (export "canister_update put")) (func (export "canister_query get")) (func (export "canister_composite_query both")))`))
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		`{"canister":"c","method":"put"}`:                                                  "",
		`{"canister":"c","method":"get"}`:                                                  "",
		`{"canister":"c","method":"get","query":true}`:                                     "",
		`{"canister":"c","method":"both","query":true}`:                                    "",
		`{"canister":"other","method":"what"}`:                                             "",
		`{"canister":"aaaaa-aa","method":"raw_rand"}`:                                      "",
		"{\"canister\":\"c\",\"method\":\"put\"}\n{\"canister\":\"c\",\"method\":\"pot\"}": `line 2: canister c exports no method "pot": it has put, get, both`,
		`{"canister":"c","method":"put","query":true}`:                                     `exports no query method "put"`,
	} {
		w, err := Parse(strings.NewReader(text), "w")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.For([]Module{module}); want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// A text in parentheses is Candid where the module's interface has the method; bytes stay bytes, and so does a text for others.
func TestTextMayBeCandid(t *testing.T) {
	module, err := ParseModule("c", []byte(`(module (func (export "canister_update put")) (func (export "canister_update raw"))
		(@custom "icp:public candid:service" "service : { put : (text, nat) -> () }"))`))
	if err != nil {
		t.Fatal(err)
	}
	encode := func(text string) string {
		arg, err := candid.Encode(text, module.Interface.Methods["put"].Args)
		if err != nil {
			t.Fatal(err)
		}
		return string(arg)
	}
	for text, want := range map[string]string{
		`{"canister":"c","method":"put","text":"(\"a\", 5)"}`:                                                   encode(`("a", 5)`),
		`{"canister":"c","method":"put","text":"/* a /* b */ */ (\"a\", 5)"}`:                                   encode(`("a", 5)`),
		`{"canister":"c","method":"put","text":"\ufeff// five\r(\"a\", 5) // end"}`:                             encode(`("a", 5)`),
		`{"canister":"c","method":"put","text":"//host/(path)"}`:                                                "//host/(path)",
		`{"canister":"c","method":"put","text":"plain"}`:                                                        "plain",
		`{"canister":"c","method":"put","hex":"282229"}`:                                                        `(")`,
		`{"canister":"c","method":"raw","text":"(5)"}`:                                                          "(5)",
		`{"generate":"uniform","canister":"c","method":"put","text":"(\"b\", $n)","count":1,"read_fraction":0}`: encode(`("b", 0)`),
	} {
		w, err := Parse(strings.NewReader(text), "w")
		if err != nil {
			t.Fatal(text, err)
		}
		if w, err = w.For([]Module{module}); err != nil {
			t.Fatal(text, err)
		}
		if m := w.Message(1, 0); string(m.Arg) != want {
			t.Errorf("%s: %q, want %q", text, m.Arg, want)
		}
	}
	w, err := Parse(strings.NewReader(`{"canister":"c","method":"put","text":"(5)"}`), "w")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.For([]Module{module}); err == nil || !strings.Contains(err.Error(), "line 1: argument of c.put") {
		t.Errorf("an argument that does not fit: %v", err)
	}
}
