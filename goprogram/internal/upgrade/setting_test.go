package upgrade

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// enumsOf returns the enumerations of a program with these declarations.
func enumsOf(t *testing.T, source string) []state.Enum {
	f := newFixture(t, sample{"m", "package app; func New() *T { return nil }; type N int\n" + source})
	return (&Analysis{Source: f.Source, Program: f.program()}).findEnums()
}

func TestSettings(t *testing.T) {
	for _, c := range []struct {
		name, constants, use string
		want                 state.ConstantKind // of the first
	}{
		{"names", "Guest N = 1; Admin N = 2", "_ = t.n == Admin", state.Literal},
		{"ranks", "Guest N = 1; Admin N = 2", "_ = t.n >= Admin", state.Literal},
		{"phases", "Draft N = 1; Live N = 2", "t.n++; t.n += 1", state.Literal},
		{"a lone name", "Admin N = 1", "_ = t.n == Admin", state.Literal},
		{"a name like a setting's", "RoleDefault N = 1; Admin N = 2", "switch t.n { case RoleDefault: }", state.Literal},
		{"computed name", "Admin = Guest + 1; Guest N = 1", "", state.Literal},
		{"alias", "Usual = Guest; Guest N = 1", "", state.Derived},
		{"lone", "Fee N = 5", "t.n = Fee", state.Setting},
		{"limits", "MaxPrice N = 100; MinPrice N = 1", "_ = t.n > MaxPrice", state.Setting},
		{"amounts", "Fee N = 5; Bonus N = 7", "t.n -= Fee", state.Setting},
		{"a counter's limit", "MaxTries N = 3", "t.n++; _ = t.n == MaxTries", state.Setting},
		{"counted amounts", "Small N = 10 * (iota + 1); Large", "t.n += Small", state.Setting},
		{"counted names", "First N = iota; Second", "t.n += Second * 2", state.Listed},
	} {
		t.Run(c.name, func(t *testing.T) {
			enums := enumsOf(t, "type T struct{ n N }; const ("+c.constants+"); func (t *T) F() { "+c.use+" }")
			if got := enums[0].Constants[0]; got.Kind != c.want {
				t.Errorf("got %+v, want the kind %d", got, c.want)
			}
		})
	}
}

func TestConstantsOfPlainFields(t *testing.T) {
	const prelude = `type T struct{ n int; by map[string][]int }
const (guest = iota; admin; size = 9)
const (open = 1; closed = 2; maxTries = 3)
const (Low N = 1; High N = 2)
func (t *T) F(n N) { `
	for use, want := range map[string]string{
		"t.n = guest":                             "T.n: guest admin",
		"*t = T{n: admin}":                        "T.n: guest admin",
		`t.by[""] = append(t.by[""], admin)`:      "T.by: guest admin",
		"t.n = open; switch t.n { case closed: }": "T.n: open closed",
		"t.n = int(n)":                            "T.n: Low High",
		"_ = N(t.n)":                              "T.n: Low High",
		"t.n = size":                              "",
		"t.n += admin":                            "",
		"t.n = open":                              "",
	} {
		var got []string
		for _, enum := range enumsOf(t, prelude+use+" }") {
			if label, isField := strings.CutPrefix(enum.Type, state.FieldEnum("")); isField {
				got = append(got, label+":")
				for _, c := range enum.Constants {
					got = append(got, c.Name)
				}
			}
		}
		if got := strings.Join(got, " "); got != want {
			t.Errorf("%s: got %q, want %q", use, got, want)
		}
	}
}

func TestOmittedFieldOfBinaryHookWarns(t *testing.T) {
	for directive, warnings := range map[string]int{"": 1, "//lockstep:drop T.balance": 0} {
		f := newFixture(t, sample{"m", `package app
func New() *T { return nil }
` + directive + `
type T struct{ name string; balance int; note any }
func (t *T) GobEncode() ([]byte, error) { return []byte(t.name), nil }
func (t *T) GobDecode(b []byte) error { t.name = string(b); return nil }`})
		CheckState(f.Source, f.program())
		if got := strings.Join(f.diagnostics, "\n"); strings.Count(got, "and GobDecode omits the field") != warnings {
			t.Errorf("with %q: got %q", directive, got)
		}
	}
}

func TestLimitOfAPlainCounterIsASetting(t *testing.T) {
	const prelude = `type T struct{ n int }
const (maxAttempts = 3; pageSize = 20)
const (draft = 1; live = 2; phaseDefault = 3)
func (t *T) F() { `
	for use, want := range map[string]state.ConstantKind{
		"t.n++; _ = t.n == maxAttempts":         state.Setting,
		"t.n += 2; _ = t.n != maxAttempts":      state.Setting,
		"t.n = t.n + 1; _ = t.n == maxAttempts": state.Setting,
		"t.n = draft; t.n++; _ = t.n == live":   state.Literal,
		"_ = t.n == phaseDefault":               state.Literal,
	} {
		for _, c := range enumsOf(t, prelude+use+" }")[0].Constants {
			if c.Kind != want {
				t.Errorf("%s: got %+v, want the kind %d", use, c, want)
			}
		}
	}
}
