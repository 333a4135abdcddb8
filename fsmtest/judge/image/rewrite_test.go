package image

import (
	"fmt"
	"slices"
	"testing"
)

func TestOfJSON(t *testing.T) {
	for _, c := range []struct {
		name, a, b string
		kinds      []string
	}{
		{name: "order and spaces", a: `{"a":1,"b":"x"}`, b: `{ "b": "x", "a": 1 }`},
		{name: "zero members", a: `{"a":1}`, b: `{"a":1,"b":0,"c":null,"d":{"e":""},"f":"0001-01-01T00:00:00Z"}`},
		{name: "large numbers", a: `{"a":9007199254740993}`, b: `{"a":9007199254740992}`, kinds: []string{".a"}},
		{name: "inner keys", a: `{"a":{"key":1}}`, b: `{"a":{"key":2}}`, kinds: []string{".a[*]"}},
		{name: "an empty map", a: `{"a":{"n":1,"m":null}}`, b: `{"a":{"n":1,"m":{}}}`},
		{name: "a set", a: `{"a":{"key":{}}}`, b: `{"a":{}}`, kinds: []string{".a"}},
		{name: "zero elements", a: `[1]`, b: `[1,0]`, kinds: []string{"[*]"}},
	} {
		var kinds []string
		for _, d := range Distinct(OfJSON(c.a), OfJSON(c.b)) {
			kinds = append(kinds, d.Kind)
		}
		if !slices.Equal(kinds, c.kinds) {
			t.Errorf("%s: got differences in %q, want %q", c.name, kinds, c.kinds)
		}
	}

	for _, text := range []string{"", "12", `"a"`, `{"a":1} x`} {
		if m := OfJSON(text); m != nil {
			t.Errorf("OfJSON(%q) = %v, want nil", text, m)
		}
	}
}

func TestRewriteLeavesOutAField(t *testing.T) {
	original := OfJSON(`[{"a":[{"b":3,"c":4}],"b":2,"d":{"b":1}}]`)
	got := Rewrite(original, func(field string, value *Image) *Image {
		if field == JSONOwner+".b" {
			return nil
		}
		return value
	})
	if got.Sum != OfJSON(`[{"a":[{"c":4}]}]`).Sum || len(original.Parts[0].Parts) != 3 {
		t.Errorf("got %v from %v, want a copy without b", got, original)
	}
}

func TestEachValuePairsOtherTypes(t *testing.T) {
	type before struct{ Name, Note string }
	type after struct{ Name int }
	var rule Rule
	a, _ := rule.Read(map[string]any{"k": before{"x", "y"}})
	b, _ := rule.Read(map[string]any{"k": after{7}})

	var got []string
	EachValue(a, b, func(d Difference) { got = append(got, fmt.Sprint(d.Kind, " ", d.Before, " ", d.After)) })
	if want := []string{`[*] "k" "k"`, `[*].Name "x" 7`, `[*].Note "y" absent`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
