package state

import (
	"os"
	"reflect"
	"testing"
)

// annexed is a state whose annex has every optional field. testdata/annex.bin has it as release 0.7.0 saved it, so
// these types must not change.
type annexed struct {
	phase annexedPhase
	ranks annexedHeap
	row   *Row
	index *rowIndex // its hook splits row, which is a loss
}

// annexedPackage is the path that this package had in release 0.7.0. The annex records it as the package of the hook.
const annexedPackage = "github.com/lockstep-raft/lockstep/internal/gopackage/guest/state"

type annexedPhase int

type annexedHeap []int

func (h annexedHeap) Len() int           { return len(h) }
func (h annexedHeap) Less(i, j int) bool { return h[i] < h[j] }
func (h annexedHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *annexedHeap) Push(x any)        { *h = append(*h, x.(int)) }
func (h *annexedHeap) Pop() (x any)      { x, *h = (*h)[len(*h)-1], (*h)[:len(*h)-1]; return x }

// annexedMeaning returns the source's part of annexed, with the given number for the constant "live".
func annexedMeaning(live int64) Meaning {
	return Meaning{
		Enums: []Enum{{Type: ".annexedPhase", Escapes: true, Constants: []Constant{
			{Name: "draft", Kind: Listed}, {Name: "live", Value: live, Kind: Listed},
			{Name: "pinned", Value: 8, Kind: Literal, Flag: true}}}},
		Comparisons: []Comparison{{Type: ".annexedHeap", Name: "annexedHeap.Less", Hash: "ascending"}},
	}
}

func annexedConfig() Config {
	c := own
	c.Version = 2
	c.VersionSource = "m/users"
	c.Migrations = []Migration{{From: 1}}
	c.Meaning = annexedMeaning(1).Encode()
	return c
}

func TestStoredAnnexLoads(t *testing.T) {
	if *writeFixture != "" {
		s, row := new(annexed), &Row{7}
		data := saveAfter(t, annexedConfig(), s, func() {
			*s = annexed{phase: 1, ranks: annexedHeap{3, 9, 5}, row: row, index: &rowIndex{rows: []*Row{row}}}
		})
		if err := os.WriteFile(*writeFixture, data, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	data, err := os.ReadFile("testdata/annex.bin")
	if err != nil {
		t.Fatal(err)
	}

	l := newLoader(data, maxMemory)
	l.readPrelude()
	a := l.ties.annex
	for name, ok := range map[string]bool{
		"scope":          a.scoped,
		"version source": a.versionSource == "m/users",
		"migrations":     reflect.DeepEqual(a.migrations, []int{1}),
		"lossy hooks":    reflect.DeepEqual(a.lossyHooks, []member{{annexedPackage, "rowIndex.MarshalBinary"}}),
		"meaning":        reflect.DeepEqual(decodeMeaning(a.meaning.source), annexedMeaning(1)),
		"orders":         len(a.meaning.orders) == 1 && a.meaning.orders[0].label == "annexed.ranks" && a.meaning.orders[0].held,
	} {
		if !ok {
			t.Errorf("not read: %s", name)
		}
	}

	// The hook's package decides which directive accepts its loss.
	const split = "is saved by rowIndex.MarshalBinary"
	next := annexedConfig()
	next.PackageNames = map[string]string{annexedPackage: "state", "m/users": "users"}
	next.DroppedIn = map[string][]string{"m/users": {"rowIndex.MarshalBinary"}}
	expectError(t, loadInto(next, data, new(annexed)), split)

	next.DroppedIn = map[string][]string{annexedPackage: {"rowIndex.MarshalBinary"}}
	got := new(annexed)
	expectError(t, loadInto(next, data, got), "")
	if got.phase != 1 || !reflect.DeepEqual(got.ranks, annexedHeap{3, 9, 5}) || got.row.ID != 7 {
		t.Errorf("the state is %+v", got)
	}

	next.Meaning = annexedMeaning(2).Encode()
	expectError(t, loadInto(next, data, new(annexed)), "live was 1 and is now 2")
}
