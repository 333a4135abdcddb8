package typed

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// Each call is reported as a failure, so the generator learns nothing from results.
func TestTextsWithoutFeedback(t *testing.T) {
	var types []*candid.Type
	for range 8 {
		types = append(types, &candid.Type{Kind: candid.Text})
	}
	samples := strings.Fields("s1 s2 s3 s4 s5")
	parsed := map[*candid.Type][]string{types[0]: samples, types[1]: samples, types[2]: samples}

	for _, c := range []struct {
		name   string
		method Method
		all    [][]string
		wanted func(texts []string) bool
	}{
		{name: "three different samples", method: Method{Parsed: parsed}, wanted: func(texts []string) bool {
			return len(slices.DeleteFunc(slices.Clone(samples), func(s string) bool {
				return !slices.Contains(texts[:3], s)
			})) == 3
		}},
		{name: "a sample for any field", all: [][]string{samples},
			wanted: func(texts []string) bool { return slices.Contains(samples, texts[7]) }},
		{name: "optional fields left empty", method: Method{TriesSparse: true},
			wanted: func(texts []string) bool { return texts[0] != "" && texts[1]+texts[2] == "" }},
	} {
		m := c.method
		m.Signature = &value.Signature{Described: true, Types: types, Header: candid.Header(types)}
		m.Hints = &hints.Hints{Samples: c.all}
		m.Weight = 1
		values := generate.New(rand.New(rand.NewPCG(1, 1)),
			generate.Environment{Messages: func() *value.List { return nil }, Now: epoch.UnixNano})
		values.NewMix()
		g := New(values, []Method{m}, func() time.Time { return epoch })
		g.NewStyle()

		found := 0
		for range 300 {
			_, arg, _ := g.Next(nil, func(int) bool { return true })
			g.Learn(false, 0)
			parts, _ := candid.Parts(nil, arg)
			var texts []string
			for _, p := range parts {
				texts = append(texts, string(value.Contents(value.Text, arg[p.Start:p.End])))
			}
			if c.wanted(texts) {
				found++
			}
		}
		if found < 10 {
			t.Errorf("%s: in %d of 300 calls, want at least 10", c.name, found)
		}
	}
}
