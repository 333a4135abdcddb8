package codec

import (
	"encoding/json"
	"errors"
	"math"
	"reflect"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// jsonHeaderOf returns the header of a list of types in which J is a JSON value. It links encoding/json for the test.
func jsonHeaderOf(t *testing.T, list string) string {
	before := JSONValues
	t.Cleanup(func() { JSONValues = before })
	JSONValues.Valid = json.Valid
	JSONValues.Marshal = json.Marshal
	JSONValues.Unmarshal = json.Unmarshal

	d, err := candid.Parse(`type J = record { "json.text" : text }; service : (` + list + `) -> {}`)
	if err != nil {
		t.Fatal(err)
	}
	return string(candid.Header(d.Init))
}

// heard keeps the input of its unmarshaler.
type heard struct{ text string }

func (h *heard) UnmarshalJSON(text []byte) error {
	h.text = string(text)
	return nil
}

func TestEveryTextIsAJSONValue(t *testing.T) {
	type holder struct{ F heard }
	var types Types
	list := []*Type{types.Of(reflect.TypeFor[heard]()), types.Of(reflect.TypeFor[holder]())}
	header := jsonHeaderOf(t, "J, record { f : J }")

	for _, c := range []struct{ text, alone, asField string }{
		{text: "", alone: "null", asField: ""},
		{text: "null", alone: "null", asField: "null"},
		{text: "[1]", alone: "[1]", asField: "[1]"},
		{text: "[1", alone: `"[1"`, asField: `"[1"`},
	} {
		values, err := Decode(AppendText(AppendText([]byte(header), c.text), c.text), list)
		if err != nil {
			t.Fatal(err)
		}
		if values[0].Interface() != (heard{c.alone}) || values[1].Interface() != (holder{heard{c.asField}}) {
			t.Errorf("%q: got %v and %v", c.text, values[0], values[1])
		}
	}
}

func TestResultsFollowTheirHeader(t *testing.T) {
	var types Types
	list := []*Type{types.Of(reflect.TypeFor[bool]()), types.Of(reflect.TypeFor[map[string]any]())}
	UseJSONValues(jsonHeaderOf(t, "variant { Ok : record { bool; vec record { text; J } }; Err : text }"), list, true)

	got, err := list[1].Append(nil, reflect.ValueOf(map[string]any{"a": []int{1}, "b": nil}))
	if want := "\x02\x01a\x03[1]\x01b\x04null"; string(got) != want || err != nil {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}

	_, err = list[1].Append(nil, reflect.ValueOf(map[string]any{"a": math.NaN()}))
	if !errors.As(err, new(MarshalError)) {
		t.Errorf("NaN: got %v, want a MarshalError", err)
	}
}
