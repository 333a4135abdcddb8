package image

import (
	"net/url"
	"reflect"
	"slices"
	"testing"
)

func distinctValues(before, after any) []Difference {
	rule := Rule{Package: reflect.TypeFor[Image]().PkgPath()}
	a, _ := rule.Read(before)
	b, _ := rule.Read(after)
	return Distinct(a, b)
}

func TestChanges(t *testing.T) {
	type (
		set    = map[int]struct{}
		groups = map[int][]int
	)
	for name, c := range map[string]struct {
		before, after any
		want          Change
	}{
		"a reset":        {3, 0, Change{IsLoss: true}},
		"a first value":  {"", "null", Change{IsGain: true}},
		"another value":  {"text", "null", Change{}},
		"a lost member":  {set{1: {}}, set{}, Change{IsLoss: true}},
		"a new member":   {set{}, set{1: {}}, Change{IsGain: true}},
		"a nil member":   {map[int]any{1: nil}, map[int]any{}, Change{IsLoss: true}},
		"a count of 0":   {map[int]int{1: 0}, map[int]int{}, Change{IsLoss: true}},
		"an empty group": {groups{1: nil}, groups{}, Change{IsLoss: true, IsEmpty: true}},
		"a whole set":    {map[int]set{1: {2: {}}}, map[int]set{}, Change{IsLoss: true}},
		"another order":  {[]int{1, 2}, []int{2, 1}, Change{IsOrder: true}},
	} {
		if got := distinctValues(c.before, c.after); len(got) != 1 || got[0].Change() != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestOneChangeCrowdsOutNoOther(t *testing.T) {
	before := map[int][]int{9: {1}}
	for key := range MaxOfKind + 1 {
		before[key] = nil
	}
	got := distinctValues(before, map[int][]int{})
	if !slices.ContainsFunc(got, func(d Difference) bool { return d.Path == "[9]" }) {
		t.Errorf("the lost list is not among %+v", got)
	}
}

func TestDeclarations(t *testing.T) {
	type meter struct{ n int }
	type site struct {
		meter, other meter
		links        []url.URL
	}

	got := distinctValues(site{other: meter{n: 1}, links: []url.URL{{Host: "a"}}},
		site{meter: meter{}, links: []url.URL{{}}})
	want := [][]string{
		{"meter.n", "site.other"}, // without shapes, meter.n is the path of the first field
		{"site.links/url.URL.Host", "site.links", "url.URL.Host", "site.links/url.URL.Host"},
	}
	for i, names := range want {
		if d := got[i]; d.Declared != names[0] || !slices.Equal(d.Declarations(), names[1:]) {
			t.Errorf("%s is %s in %q, want %q", d.Path, d.Declared, d.Declarations(), names)
		}
	}
}
