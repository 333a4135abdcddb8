package pagetrie

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// wire is a map on another machine, which counts round trips and can lie.
type wire struct {
	m     Map
	trips int
	nodes int
	lie   func([]View)
}

func (w *wire) Head() (uint64, Hash) { return uint64(w.m.Len()), w.m.Root(testHasher{}) }

func (w *wire) Nodes(refs []Ref) ([]View, error) {
	w.trips++
	w.nodes += len(refs)
	views, err := w.m.Nodes(testHasher{}, refs)
	if w.lie != nil {
		w.lie(views)
	}
	return views, err
}

// relatedRemotes returns two maps, each empty one time in ten, and the differences that a walk over their hashes must
// find.
func relatedRemotes(r *rand.Rand, p keyPattern, size int) (a, b Map, want []RemoteChange) {
	_, _, a, b = related(r, p, size)
	switch r.IntN(10) {
	case 0:
		a = Map{}
	case 1:
		b = Map{}
	}
	for c := range Diff(a, b) {
		change := RemoteChange{Key: c.Key, HasLocal: c.HasOld, HasRemote: c.HasNew}
		if c.HasOld {
			change.Local = testHasher{}.HashValue(c.Old)
		}
		if c.HasNew {
			change.Remote = testHasher{}.HashValue(c.New)
		}
		want = append(want, change)
	}
	return a, b, want
}

// liar makes the other side change a bit in one of the first answers, and says whether it did.
func (w *wire) liar(r *rand.Rand) (lied *bool) {
	lied = new(bool)
	trip := 1 + r.IntN(3)
	w.lie = func(views []View) {
		if w.trips == trip {
			v := &views[r.IntN(len(views))]
			v.Hashes[r.IntN(len(v.Hashes))][r.IntN(32)] ^= 1
			*lied = true
		}
	}
	return lied
}

func TestNodesUnknownRef(t *testing.T) {
	m := keys(100, func(i uint64) uint64 { return i })
	for _, ref := range []Ref{{0, 2}, {0, 200}} {
		if _, err := m.Nodes(testHasher{}, []Ref{ref}); err == nil || !strings.Contains(err.Error(), "no node") {
			t.Errorf("Nodes(%v): %v", ref, err)
		}
	}
	if _, err := (Map{}).Nodes(testHasher{}, []Ref{{}}); err == nil {
		t.Error("Nodes of the empty map: no error")
	}
}
