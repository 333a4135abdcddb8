package values

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

const (
	jsonType  = `record { "json.text" : text }`
	patchType = "record { name : " + jsonType + " }"
	mapType   = "vec record { text; " + jsonType + " }"
)

// optional can only be unmarshaled, and total only marshaled.
type (
	optional struct{ text string }
	total    struct{ n int }
	patch    struct{ Name optional }
)

func (o *optional) UnmarshalJSON(text []byte) error {
	o.text = string(text)
	return nil
}

func (t total) MarshalJSON() ([]byte, error) { return json.Marshal(map[string]int{"n": t.n}) }

func TestJSONValuesInArguments(t *testing.T) {
	for _, c := range []struct {
		typ  string
		arg  any
		want string // the JSON, or the end of an error
	}{
		{jsonType, nil, `null`},
		{jsonType, "5", `"5"`},
		{mapType, map[string]any{"a": []int{1}, "b": nil}, `{"a":[1],"b":null}`},
		{patchType, patch{}, `{}`},
		{patchType, struct{}{}, `{}`},
		{patchType, struct{ Name string }{}, `{"name":""}`},
		{patchType, json.RawMessage(`{"Name": null}`), `{"name":null}`},
		{patchType, json.RawMessage(`{`), `is not valid JSON`},
		{patchType, patch{optional{"x"}}, "no marshaler: pass the argument as a json.RawMessage with its JSON"},
		{jsonType, []any{&total{}}, "no unmarshaler: pass the argument as a json.RawMessage with its JSON"},
	} {
		s := signature(t, c.typ, "")
		arg, err := s.EncodeArgs([]any{c.arg})
		if got := s.FormatArgs(arg); got != c.want && (err == nil || !strings.HasSuffix(err.Error(), c.want)) {
			t.Errorf("%#v: got %s and %v, want %s", c.arg, got, err, c.want)
		}
	}
}

func TestJSONValuesInResults(t *testing.T) {
	s := signature(t, "", jsonType)
	reply := s.EncodeReply(valuesOf(total{3}))
	scan := func(p any) error { return s.DecodeResults(reply, []reflect.Value{reflect.ValueOf(p).Elem()}) }

	var got any
	if err := scan(&got); err != nil || !reflect.DeepEqual(got, map[string]any{"n": 3.0}) {
		t.Errorf("got %v and %v", got, err)
	}
	for _, p := range []any{new(total), new(optional)} {
		if err := scan(p); err == nil || !strings.Contains(err.Error(), "use a json.RawMessage") {
			t.Errorf("%T: got %v", p, err)
		}
	}
}

func TestAModelUsesTheTypesOfTheProgram(t *testing.T) {
	s := signature(t, patchType, "variant { Ok : "+mapType+"; Err : text }")
	for text, want := range map[string]string{`{}`: "", `{"name":null}`: "null"} {
		var got patch
		arg, _ := s.EncodeArgs([]any{json.RawMessage(text)})
		if err := s.DecodeArgs(arg, []reflect.Value{reflect.ValueOf(&got).Elem()}); err != nil || got.Name.text != want {
			t.Errorf("%s: got %v and %v", text, got, err)
		}
	}

	const large = 1 << 60 // a float64 cannot tell it from the next integer
	reply := s.EncodeReply(valuesOf(map[string]any{"aa": total{large}, "b": struct{ Y, X int }{}}))
	for n, want := range map[int]bool{large: true, large + 1: false} {
		got, err := s.Matches(reply, valuesOf(map[string]any{"aa": total{n}, "b": struct{ X, Y int }{}}))
		if got != want || err != nil {
			t.Errorf("%d: got %t and %v", n, got, err)
		}
	}
}

type appended string

func (a appended) AppendText(b []byte) ([]byte, error) { return append(b, a...), nil }
func (a *appended) UnmarshalText(text []byte) error    { *a = appended(text); return nil }

type validated string

func (v *validated) UnmarshalText(text []byte) error { *v = validated(text); return nil }

func TestResultsThatAClientCanReadAreReversible(t *testing.T) {
	for _, result := range []any{appended("a"), validated("a")} {
		if err := checkReversible(reflect.ValueOf(result), true); err != nil {
			t.Error(err)
		}
	}
}
