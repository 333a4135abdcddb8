package command

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestOnlyMismatchesOfTypesInJSONMayConcernAPayload(t *testing.T) {
	decode := func(text string) string {
		d := json.NewDecoder(strings.NewReader(text))
		d.DisallowUnknownFields()
		return d.Decode(&struct{ N int }{}).Error()
	}

	const conversion = "panic: interface conversion: interface {} is nil, not "
	for text, want := range map[string]bool{
		conversion + "float64":                                true,
		conversion + "map[string]interface {}\n\ngoroutine 1": true,
		conversion + "int":                                    false,
		conversion + "*kv.Item":                               false,
		conversion + "strings.Builder":                        false,
		decode(`{"N": "a"}`):                                  true,
		decode(`{"M": 1}`):                                    true,
		decode(`{"N": `):                                      false,
		decode(`{"N" 1}`):                                     false,
	} {
		if got := IsTypeMismatch(text); got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}
