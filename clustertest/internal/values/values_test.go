package values

import (
	"encoding/json"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// signature returns the signature of a method that takes and returns the given types, after its interface was sent to
// a child.
func signature(t *testing.T, args, results string) *Signature {
	t.Helper()
	d, err := candid.Parse("service : { m : (" + args + ") -> (" + results + ") }")
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(d)
	sent := new(candid.Description)
	if err == nil {
		err = json.Unmarshal(text, sent)
	}
	if err != nil {
		t.Fatal(err)
	}
	FieldNamesOf(d).Restore(sent)
	return NewSignature(sent.Methods["m"], Names{"bank": "rrkah-fqaaa-aaaaa-aaaaq-cai"})
}

func encoded(t *testing.T, s *Signature, text string) []byte {
	t.Helper()
	data, err := candid.Encode(text, s.method.Results)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func valuesOf(list ...any) (values []reflect.Value) {
	for _, v := range list {
		values = append(values, reflect.ValueOf(v))
	}
	return values
}

type (
	account struct {
		UserID int
		Note   *string
	}
	shape struct {
		Circle *int
		Dot    *struct{}
	}
)

// Each value is compared with what package candid makes of its text.
func TestValuesMatchTheirCandid(t *testing.T) {
	for _, c := range []struct {
		typ, text string
		value     any
	}{
		{"bool", "true", true},
		{"nat", "300", 300},
		{"int", "-36893488147419103232", *new(big.Int).Lsh(big.NewInt(-1), 65)},
		{"int8", "-3", int16(-3)},
		{"float32", "1.5", 1.5},
		{"text", `"é"`, "é"},
		{"text", `"127.0.0.1"`, netip.MustParseAddr("127.0.0.1")},
		{"blob", `blob "\00\ff"`, []byte{0, 255}},
		{"opt nat8", "opt 7", new(7)},
		{"opt nat8", "null", (*int)(nil)},
		{"vec nat16", "vec { 1; 2 }", [2]uint{1, 2}},
		{"vec record { text; nat }", `vec { record { "a"; 1 }; record { "b"; 2 } }`, map[string]int{"b": 2, "a": 1}},
		{"record { user_id : nat; note : opt text }", `record { user_id = 1; note = opt "x" }`, account{1, new("x")}},
		{"variant { circle : nat; dot }", "variant { circle = 2 }", shape{Circle: new(2)}},
		{"variant { circle : nat; dot }", "variant { dot }", "dot"},
		{"principal", `principal "rrkah-fqaaa-aaaaa-aaaaq-cai"`, "bank"},
	} {
		t.Run(c.text, func(t *testing.T) {
			s := signature(t, c.typ, c.typ)
			data := encoded(t, s, "("+c.text+")")
			got := reflect.New(reflect.TypeOf(c.value)).Elem()
			if err := s.DecodeResults(data, []reflect.Value{got}); err != nil ||
				!reflect.DeepEqual(got.Interface(), c.value) {
				t.Errorf("decoded %v, %v; want %v", got, err, c.value)
			}
			arg, err := s.EncodeArgs([]any{c.value})
			if err != nil || s.FormatArgs(arg) != s.FormatReply(data) {
				t.Errorf("encoded %s, %v; want %s", s.FormatArgs(arg), err, s.FormatReply(data))
			}
			if same, err := s.Matches(data, valuesOf(c.value)); !same || err != nil {
				t.Errorf("Matches returns %t, %v", same, err)
			}
		})
	}
}

func TestArgumentsThatDoNotMatch(t *testing.T) {
	for _, c := range []struct {
		typ   string
		value any
		want  string
	}{
		{"nat", -1, "out of the range"},
		{"nat8", 256, "out of the range"},
		{"nat", "1", "string does not match"},
		{"text", "\xff", "not UTF-8"},
		{"text", nil, "nil does not match"},
		{"record { user_id : nat }", account{}, "has a field Note"},
		{"record { user_id : nat; note : opt text; age : nat }", account{}, "lacks the field age"},
		{"variant { circle : nat; dot }", shape{}, "one of its pointers must be set"},
		{"variant { circle : nat; dot }", "square", "unknown case"},
		{"nat, nat", 1, "the program takes 2"},
	} {
		if _, err := signature(t, c.typ, "").EncodeArgs([]any{c.value}); err == nil ||
			!strings.Contains(err.Error(), c.want) {
			t.Errorf("%#v as %s: got %v, want %q", c.value, c.typ, err, c.want)
		}
	}
}

// A model must never agree with a reply of which it has seen only a part.
func TestMatchesComparesTheWholeReply(t *testing.T) {
	for _, c := range []struct {
		types, reply string
		results      []any
	}{
		{"nat, nat", "(1, 2)", []any{1, 3}},
		{"nat, nat", "(1, 2)", []any{1}},
		{"nat", "(1)", nil},
		{"nat", "(257)", []any{uint8(1)}},
		{"float64", "(0.1)", []any{float32(0.1)}},
		{"opt nat", "(null)", []any{0}},
		{"vec nat", "(vec { 1; 2 })", []any{[]int{2, 1}}},
		{"vec record { nat; nat }", "(vec { record { 1; 1 }; record { 1; 2 } })", []any{map[int]int{1: 2}}},
		{"record { user_id : nat; note : opt text; more : opt nat }", "(record { user_id = 0; more = opt 1 })",
			[]any{account{}}},
		{"variant { Ok : record { nat; nat }; Err : text }", "(variant { Ok = record { 1; 2 } })", []any{1, 3}},
	} {
		s := signature(t, "", c.types)
		if same, err := s.Matches(encoded(t, s, c.reply), valuesOf(c.results...)); same && err == nil {
			t.Errorf("%s matches %v", c.reply, c.results)
		}
	}
}

// A model's method may declare an interface type, or return a value where the reply has an option.
func TestMatchesTakesLooseTypes(t *testing.T) {
	s := signature(t, "", "nat, opt nat")
	results := reflect.ValueOf([]any{1, 2})
	if same, err := s.Matches(encoded(t, s, "(1, opt 2)"), []reflect.Value{results.Index(0), results.Index(1)}); !same {
		t.Errorf("no match: %v", err)
	}
}

func TestAllNaNsMatch(t *testing.T) {
	s := signature(t, "", "float64, vec float32")
	reply := append(candid.Header(s.method.Results), 0, 0, 0, 0, 0, 0, 0xf8, 0x7f, 1, 0, 0, 0xc0, 0x7f)
	other := math.Float64frombits(0xfff8_0000_0000_0001)
	if same, err := s.Matches(reply, valuesOf(other, []float32{float32(other)})); !same || err != nil {
		t.Errorf("other NaNs do not match: %v", err)
	}
	if same, _ := s.Matches(reply, valuesOf(other, []float32{0})); same {
		t.Error("0 matches NaN")
	}
}
