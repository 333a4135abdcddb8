//go:build cgo

package gostate_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// judgement returns what CompareTwins has found, with the pair as x.
func judgement(found gostate.TwinChanges) string {
	text := fmt.Sprint("equal ", found.Telemetry[1:]) // the rest of the state has a slog.Logger
	if found.Differ() {
		text = "data " + found.Fields[0].Name
	} else if found.LayoutOnly {
		text = fmt.Sprint("layout ", found.Guesses)
	}
	return strings.ReplaceAll(strings.TrimSuffix(text, " []"), "desk.Pair", "x")
}

func local(pkg, typeName, field string, all ...string) gostate.TwinOptions {
	return gostate.TwinOptions{Local: []metadata.Field{{Package: pkg, Type: typeName, Name: field, Struct: all}}}
}

// Each rule has a pair that it excuses, and a similar one that it must not. testdata/kinds/twins.go has the pairs.
func TestCompareTwins(t *testing.T) {
	const tree = "layout [the shape of a binary tree in x]"
	localRank := local("kinds", "ranked", "rank", "key", "rank", "left", "right")
	localStamp := local("kinds", "entry", "Stamp", "Stamp", "cache")
	east := gostate.TwinOptions{LocalOffset: time.Minute}

	k := startKinds(t)
	for _, c := range []struct {
		pair    string
		options gostate.TwinOptions
		library bool
		want    string
	}{
		{pair: "search tree", want: tree},
		{pair: "height", want: tree},
		{pair: "zero height", want: tree},
		{pair: "size", want: tree},
		{pair: "AA level", want: tree},
		{pair: "AVL", want: tree},
		{pair: "mirrored AVL", want: tree},
		{pair: "priority", want: "data x[…].rank"},
		{pair: "priority", options: localRank, want: tree},
		{pair: "priority", library: true, want: tree},
		{pair: "equal keys", options: localRank, want: tree},
		{pair: "red-black", want: tree},
		{pair: "painted", want: "data x[…].red"},
		{pair: "trie", want: "data x"},
		{pair: "trie", library: true, want: "data x"},
		{pair: "bit trie", want: "data x"},
		{pair: "parent", want: tree},
		{pair: "other parent", want: "data x[…].key"},

		{pair: "skip list", want: "layout [the levels of a skip list in x.level the levels of a skip list in x.next]"},
		{pair: "level", want: "data x.level"},
		{pair: "level", library: true, want: "layout [the bookkeeping of a container in x.level]"},
		{pair: "graph", want: "data x.next[…].key"},
		{pair: "scratch", want: "data x.seed"},
		{pair: "scratch", library: true,
			want: "layout [the bookkeeping of a container in x.seed the bookkeeping of a container in x.update]"},

		{pair: "B-tree", want: "layout [the nodes of a B-tree in x]"},
		{pair: "B-tree item", want: "data x.items[…]"},
		{pair: "no B-tree", want: "data x.items[…]"},

		{pair: "heap", want: "layout [the order of a heap in x]"},
		{pair: "heap index", want: "data x[…].index"},
		{pair: "heap index", library: true, want: "layout [the order of a heap in x]"},
		{pair: "struct heap", want: "layout [the order of a heap in x.items]"},
		{pair: "list heap", library: true, want: "layout [the order of a heap in x.list]"},
		{pair: "list heap", want: "data x.list.elements[…]"},
		{pair: "heap item", library: true, want: "data x.list[…]"},
		{pair: "slices", options: gostate.TwinOptions{Unordered: true}, want: "layout"},
		{pair: "slice", want: "data x[…]"},
		{pair: "slice", options: gostate.TwinOptions{Unordered: true}, want: "layout"},

		{pair: "buckets", options: gostate.TwinOptions{Rehashed: true},
			want: "layout [the buckets of a hash table in x.buckets]"},
		{pair: "buckets", want: "data x.buckets[…][…]"},
		{pair: "generator", want: "layout [the state of a random number generator in x]"},
		{pair: "nil", want: "layout"},
		{pair: "nil bytes", want: "layout"},
		{pair: "sharing", want: "layout"},
		{pair: "tag", want: "layout"},
		{pair: "UTC", want: "equal"},
		{pair: "+00:00", options: east, want: "equal"},
		{pair: "own offset", options: east, want: "equal"},
		{pair: "own offset", want: "data x"},
		{pair: "zone name", want: "equal"},
		{pair: "zone and instant", want: "data x"},
		{pair: "Unix", options: east, want: "data x"},
		{pair: "Unix", options: gostate.TwinOptions{Restored: true, LocalOffset: time.Minute}, want: "equal"},
		{pair: "zone", options: gostate.TwinOptions{Restored: true}, want: "data x"},

		{pair: "stamp", options: localStamp, want: "equal"},
		{pair: "stamp", options: gostate.TwinOptions{Local: localStamp.Local, WithLocal: true}, want: "data x.Stamp"},
		{pair: "stamp", options: local("kinds/other", "entry", "Stamp", "Stamp", "cache"), want: "data x.Stamp"},
		{pair: "unnamed", options: local("kinds", "", "Stamp", "Stamp"), want: "equal"},
		{pair: "unnamed", options: local("kinds", "", "Stamp", "Stamp", "Other"), want: "data x.Stamp"},
		{pair: "logger", want: "equal [log]"},
		{pair: "attr", want: "data x.Key"},
	} {
		var sides [2]*gostate.State
		for i := range sides {
			k.call("arrange", "%q, %d", c.pair, i)
			sides[i] = k.state()
			if c.library {
				sides[i].Disown()
			}
		}

		found, err := gostate.CompareTwins(sides[0], sides[1], c.options, gostate.Options{})
		k.check(err)
		if got := judgement(found); got != c.want {
			t.Errorf("%+v: got %s: %s", c, got, summary(found.Changes))
		}
	}
}

func TestLatentDifferences(t *testing.T) {
	k := startKinds(t)
	for pair, want := range map[string]string{
		"stamp":        "changed entry.Stamp",
		"unnamed":      "changed desk.Pair.Stamp",
		"priority":     "changed ranked.rank",
		"library":      "lost desk.Pair/strings.Reader.s",
		"slice":        "changed,order desk.Pair",
		"entries":      "changed,order desk.Pair",
		"group":        "lost,empty desk.Pair",
		"groups":       "gained,empty desk.Pair",
		"zero struct":  "lost,empty desk.Pair",
		"member":       "lost desk.Pair",
		"count":        "lost desk.Pair",
		"null":         "gained desk.Pair",
		"shapes":       "lost desk.Pair; gained desk.Pair; changed desk.Pair",
		"text":         "changed desk.Pair",
		"linked":       "changed chainLink.n",
		"unnamed text": "changed desk.Pair.n",
		"heap":         "",
	} {
		var sides [2]*gostate.State
		for i := range sides {
			k.call("arrange", "%q, %d", pair, i)
			sides[i] = k.state()
		}
		options := gostate.TwinOptions{IsLatent: func(string) bool { return true }}
		found, err := gostate.CompareTwins(sides[0], sides[1], options, gostate.Options{Values: 1})
		k.check(err)

		var names []string
		for _, l := range found.Latent {
			names = append(names, fmt.Sprintf("%s %s", l.Shape|l.GeneralShape, l.Subject))
		}
		if got := strings.Join(names, "; "); got != want || found.Differ() {
			t.Errorf("%s: got %q, want %q", pair, got, want)
		}
	}
}

func TestLongTextsOfTwinsShowWhereTheyDiffer(t *testing.T) {
	k := startKinds(t)
	var sides [2]*gostate.State
	for i := range sides {
		k.call("arrange", "%q, %d", "long text", i)
		sides[i] = k.state()
	}

	found, err := gostate.CompareTwins(sides[0], sides[1], gostate.TwinOptions{}, gostate.Options{})
	k.check(err)
	if c := found.List[0]; !strings.HasPrefix(c.Before, "…") || !strings.HasSuffix(c.After, `b"`) {
		t.Errorf("got %v, want the ends of the texts", c)
	}
}
