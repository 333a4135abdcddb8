package values

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

const goTime = `record { "time.sec" : int64; "time.nsec" : nat32 }`

// goSignature returns the signature of a Go method that takes and returns typ. goType is its name in the program, or
// "". The program's types with marshaling methods are level and folded.
func goSignature(t *testing.T, typ, goType string) *Signature {
	t.Helper()
	d, err := candid.Parse(`type Swapped = record { a : text; b : text }; //lockstep:tags {"a":"b","b":"a"}` +
		"\nservice : { m : (" + typ + ") -> (" + typ + ") }")
	if err != nil {
		t.Fatal(err)
	}
	place := hints.Place{Method: "m", Path: []string{"0"}, Type: goType}
	section := hints.Section{Places: []hints.Place{place, place}}
	section.Places[1].Result = true

	types := &GoTypes{hints: hints.Load(func(string) []byte { return []byte(section.Encode()) }, d),
		marshalers: []string{"app_values.level.MarshalText", "app_values.__folded_.UnmarshalText"}}
	s := NewSignature(d.Methods["m"], nil)
	s.AcceptJSON(func() *GoTypes { return types })
	return s
}

// level can only be marshaled, and folded only unmarshaled.
type (
	level  int
	folded string
)

func (l level) MarshalText() ([]byte, error) { return []byte(strings.Repeat("*", int(l))), nil }

func (f *folded) UnmarshalText(text []byte) error {
	*f = folded(strings.ToLower(string(text)))
	return nil
}

func jsonReply(text string) []byte { return codec.JSONReply{Text: []byte(text)}.Append(nil) }

func TestArgumentsInJSON(t *testing.T) {
	for _, c := range []struct {
		typ, goType, text string
		want              any
		refusal           string
	}{
		{typ: "int64", text: "9007199254740993", want: 9007199254740993},
		{typ: "vec int64", text: "null", want: []int(nil)},
		{typ: "vec int64", text: "[]", want: []int{}},
		{typ: "text", goType: "values.folded", text: `"A"`, want: folded("a")},
		{typ: "text", goType: "app.Plain", text: `"A"`, want: "A"},
		{typ: "text", goType: "values.folded", text: `"A"`, want: "", refusal: "stands for values.folded"},
		{typ: "text", text: `"A"`, want: folded(""), refusal: "is not the program's type"},
		{typ: "int64", text: "9007199254740993", want: 0.0, refusal: "float64"},
		{typ: "float64", text: "0.1", want: float32(0), refusal: "size"},
		{typ: "vec int64", text: "[1,2,3]", want: [2]int{}, refusal: "too many array elements"},
		{typ: "opt int64", text: "null", want: 0, refusal: "cannot hold null"},
		{typ: "record { a : text }", text: `{"x":""}`, want: struct{ A string }{}, refusal: `unknown field "x"`},
		{typ: "Swapped", text: `{"a":"1"}`, want: struct{ A, B string }{}, refusal: `"a" as its field A`},
	} {
		s := goSignature(t, c.typ, c.goType)
		arg := []byte("[ " + c.text + "]" + codec.SentinelsSuffix)
		got := reflect.New(reflect.TypeOf(c.want)).Elem()
		switch err := s.DecodeArgs(arg, []reflect.Value{got}); {
		case c.refusal == "" && (err != nil || !reflect.DeepEqual(got.Interface(), c.want)):
			t.Errorf("%s: got %#v and %v, want %#v", c.text, got, err, c.want)
		case c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)):
			t.Errorf("%s as %T: got %v, want an error with %q", c.text, c.want, err, c.refusal)
		}
		if text := s.FormatArgs(arg); text != c.text {
			t.Errorf("%s is shown as %s", c.text, text)
		}
	}
}

func TestResultsInJSON(t *testing.T) {
	const right, wrong, undecided = "right", "wrong", "undecided"
	const pair, anyResult = "record { a : int64; b : vec text }", "variant { Ok : text; Err : text }"
	type ab struct {
		A int
		B []string
	}
	type quoted struct {
		A int `json:",string"`
		B []string
	}
	noon := time.Date(2030, time.January, 1, 12, 0, 0, 0, time.UTC)

	for _, c := range []struct {
		typ, goType, reply string
		model              any
		want               string
	}{
		{typ: pair, reply: `{"b":[]}`, model: ab{}, want: right},
		{typ: pair, reply: `{"a":1}`, model: ab{}, want: wrong},
		{typ: pair, reply: `{"b":[""]}`, model: ab{}, want: wrong},
		{typ: pair, reply: `{"renamed":1}`, model: ab{A: 1}, want: undecided},
		{typ: pair, reply: `{"a":"1"}`, model: ab{A: 1}, want: undecided},
		{typ: pair, reply: `{"a":1}`, model: struct{ A int }{1}, want: undecided},
		{typ: pair, reply: `{}`, model: quoted{}, want: undecided},
		{typ: "Swapped", reply: `{"b":"1","a":""}`, model: struct{ A, B string }{A: "1"}, want: undecided},
		{typ: "int64", reply: "9007199254740993", model: 9007199254740992, want: wrong},
		{typ: "opt int64", reply: "null", model: new(0), want: wrong},
		{typ: "opt int64", reply: "null", model: 0, want: undecided},
		{typ: "vec record { text; int64 }", reply: `{"a":0}`, model: map[string]int{}, want: wrong},
		{typ: "vec record { text; int64 }", reply: `{"a":1}`, model: map[string]int{"A": 1}, want: wrong},
		{typ: goTime, reply: `"2030-01-01T14:00:00+02:00"`, model: noon, want: right},
		{typ: goTime, reply: `"2030-01-01T12:00:00+02:00"`, model: noon, want: wrong},
		{typ: "text", reply: `"2030-01-01T14:00:00+02:00"`, model: "2030-01-01T12:00:00Z", want: wrong},
		{typ: "int64", goType: "values.level", reply: `"**"`, model: level(2), want: right},
		{typ: "int64", goType: "values.level", reply: `"**"`, model: level(1), want: wrong},
		{typ: "int64", goType: "values.level", reply: `"**"`, model: 2, want: undecided},
		{typ: jsonType, reply: `{"b":1,"a":2}`, model: json.RawMessage(`{"a":2,"b":1}`), want: right},
		{typ: jsonType, reply: `null`, model: []int{}, want: wrong},
		{typ: jsonType, reply: `null`, model: 0, want: undecided},
		{typ: anyResult, reply: `{"a":1}`, model: `{"a":1}`, want: right},
		{typ: anyResult, reply: `{"a":1}`, model: `{"a":2}`, want: wrong},
		{typ: "variant { Ok : " + jsonType + "; Err : text }", reply: `5`, model: "5", want: wrong},
		{typ: "vec nat8", reply: `"AQ=="`, model: []int{1}, want: undecided},
		{typ: "vec nat8", reply: `"AQ=="`, model: []byte{2}, want: wrong},
		{typ: anyResult, reply: `"a"`, model: `"a"`, want: undecided},
		{typ: "opt record { value : int64 }", reply: `"5"`, model: wrapperspb.Int64(5), want: right},
		{typ: "opt record { value : int64 }", reply: `"5"`, model: wrapperspb.Int64(6), want: wrong},
	} {
		same, err := goSignature(t, c.typ, c.goType).Matches(jsonReply(c.reply), valuesOf(c.model))
		got := map[bool]string{true: right, false: wrong}[same]
		if err != nil {
			got = undecided
		}
		if got != c.want {
			t.Errorf("%s for the model's %#v is %s (%v), want %s", c.reply, c.model, got, err, c.want)
		}
	}
}

// cents has a marshaler with a pointer receiver.
type cents int64

func (c *cents) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, "%d", *c*100), nil }

func (c *cents) UnmarshalJSON(text []byte) error {
	_, err := fmt.Sscan(string(text), (*int64)(c))
	*c /= 100
	return err
}

func TestExactCalls(t *testing.T) {
	exactArg := []byte(`["\udcff"]` + codec.ExactSuffix(1))
	var got string
	err := goSignature(t, "text", "").DecodeArgs(exactArg, []reflect.Value{reflect.ValueOf(&got).Elem()})
	if got != "\xff" || err != nil {
		t.Errorf("the model gets %q and %v", got, err)
	}

	type event struct {
		Name string
		At   time.Time
	}
	const eventType = "record { name : text; at : " + goTime + " }"
	noon := event{Name: "\xff", At: time.Date(2030, time.January, 1, 12, 0, 0, 0, time.UTC)}
	for _, c := range []struct {
		typ, goType, reply string
		model              any
		want               bool
	}{
		{typ: "text", reply: `"\udcff"`, model: "\xff", want: true},
		{typ: "text", reply: `"\udcfe"`, model: "\xff"},
		{typ: "text", reply: `"\ufffd"`, model: "\xff"},
		{typ: "vec record { text; int64 }", reply: `{"\udcfe":1}`, model: map[string]int{"\xff": 1}},
		{typ: "vec record { text; int64 }", reply: `{"\udcff":9007199254740993}`, model: map[string]int{"\xff": 1 << 53}},
		{typ: eventType, reply: `{"Name":"\udcff","At":"2030-01-01T14:00:00+02:00"}`, model: noon, want: true},
		{typ: "int64", goType: "values.cents", reply: "500", model: cents(5), want: true},
		{typ: "int64", goType: "values.cents", reply: "5", model: cents(5)},
	} {
		same, err := goSignature(t, c.typ, c.goType).Matches(jsonReply(c.reply), valuesOf(c.model))
		if same != c.want || err != nil {
			t.Errorf("%s for the model's %#v: got %t and %v", c.reply, c.model, same, err)
		}
	}
}

func TestScanOfJSONNeedsAnUnmarshaler(t *testing.T) {
	var got total
	err := goSignature(t, jsonType, "").DecodeResults(jsonReply(`{}`), []reflect.Value{reflect.ValueOf(&got).Elem()})
	if err == nil || !strings.Contains(err.Error(), "no unmarshaler") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestErrorsInJSON(t *testing.T) {
	s := goSignature(t, "variant { Ok; Err : text }", "")
	for _, names := range [][]string{nil, {"app.ErrBusy", "io.EOF"}} {
		reply := codec.JSONReply{Text: []byte("busy"), Failed: true, Sentinels: names}.Append(nil)
		if text, failed, err := s.Failure(reply); text != "busy" || !failed || err != nil {
			t.Errorf("with the sentinels %v: got %q, %v and %v", names, text, failed, err)
		}
	}
}

// The argument of a module in another language may begin with a bracket.
func TestOnlyGoMethodsTakeJSON(t *testing.T) {
	raw := NewSignature(nil, nil)
	raw.AcceptJSON(func() *GoTypes { return nil })
	for _, s := range []*Signature{raw, signature(t, "text", "text")} {
		if _, ok := s.JSONReply(jsonReply("1")); ok || s.IsJSON([]byte("[1]")) {
			t.Errorf("the method %v takes JSON", s.method)
		}
	}
}
