package cli

import (
	"fmt"
	"slices"
	"testing"
)

func TestWarningsDifferInMoreThanCounts(t *testing.T) {
	var w RepeatedWarnings
	for i, texts := range [][]string{
		{`app.Put1 never succeeded: 1 call, most often error: no key "a"`, "an upgrade has changed its state: a"},
		{`app.Put1 never succeeded: 35 calls, most often error: no key "b"`, "an upgrade has changed its state: b"},
		{`app.Put1 never succeeded: 2 calls, most often panic`, `app.Put2 never succeeded: 2 calls, most often panic`},
		{`app.Put1 never succeeded: 2 calls, most often panic`},
		{"app.Get replied 1 time, then only failed from round 9 on: 5 calls, the last one x"},
		{"app.Get replied 7 times, then only failed from round 1,200 on: 6 calls, the last one y"},
	} {
		for _, text := range texts {
			w.Add(fmt.Sprint(i+1), text)
		}
	}

	want := []string{
		`WARNING: in seed 1, app.Put1 never succeeded: 1 call, most often error: no key "a" ` +
			"(also in seeds 2, 3 and 1 more).",
		"WARNING: in seed 1, an upgrade has changed its state: a.",
		"WARNING: in seed 2, an upgrade has changed its state: b.",
		"WARNING: in seed 3, app.Put2 never succeeded: 2 calls, most often panic.",
		"WARNING: in seed 5, app.Get replied 1 time, then only failed from round 9 on: 5 calls, the last one x " +
			"(also in seed 6).",
	}
	if got := w.Lines("seed"); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestFurtherWarningsAreCounted(t *testing.T) {
	var w RepeatedWarnings
	for i := range maxRepeatedWarnings + 2 {
		w.Add("1", fmt.Sprint("method", i, "x failed"))
	}
	if got := w.Lines("seed"); len(got) != maxRepeatedWarnings+1 || got[maxRepeatedWarnings] != "WARNING: --json has 2 more." {
		t.Errorf("got %q", got)
	}
}

func TestANumberInANameIsNoCount(t *testing.T) {
	var w RepeatedWarnings
	w.Add("1", "kv-1.put never succeeded: 3 calls")
	w.Add("1", "kv-2.put never succeeded: 3 calls")
	if got := w.Lines("seed"); len(got) != 2 {
		t.Errorf("got %q", got)
	}
}
