package pagetrie

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// forged is a node of a fake map. Its digests are correct, but its shape may be invalid.
type forged struct {
	View
	kids []*forged // branch: in the order of slots
}

func forgedBucket(keys ...uint64) *forged {
	f := &forged{Kind: Bucket, Keys: keys}
	for _, k := range keys {
		f.Hashes = append(f.Hashes, Hash{byte(k), 1})
	}
	return f
}

func forgedLeaf(base uint64, used uint32) *forged {
	f := &forged{Kind: Leaf, Base: base, Used: used}
	for i := range bitmap(used).count() {
		f.Hashes = append(f.Hashes, Hash{byte(i), 2})
	}
	return f
}

func forgedBranch(base uint64, shift uint8, kids map[uint]*forged) *forged {
	f := &forged{Kind: Branch, Base: base, Shift: shift}
	var d digester
	for _, s := range slices.Sorted(maps.Keys(kids)) {
		f.Used |= uint32(bit(s))
		f.kids = append(f.kids, kids[s])
		f.Hashes = append(f.Hashes, d.foreign(&kids[s].View))
	}
	return f
}

func (f *forged) entries() uint64 {
	n := uint64(0)
	for _, kid := range f.kids {
		n += kid.entries()
	}
	if f.Kind != Branch {
		n = uint64(len(f.Hashes))
	}
	return n
}

// forger serves a forged map and counts the requests.
type forger struct {
	top     *forged
	entries uint64
	asked   int
}

func (f *forger) Head() (uint64, Hash) {
	if len(f.top.Keys) > bucketMax {
		return f.entries, Hash{} // never compared
	}
	var d digester
	return f.entries, d.seal(f.entries, d.foreign(&f.top.View))
}

func (f *forger) Nodes(refs []Ref) ([]View, error) {
	var views []View
	for _, ref := range refs {
		n := f.top
		for range ref.Depth {
			n = n.kids[(bitmap(n.Used)&upTo(uint(ref.Key>>n.Shift)&slotMask)).count()-1]
		}
		views = append(views, n.View)
	}
	f.asked += len(refs)
	return views, nil
}

// forgeries are maps with correct digests. All but the first have an invalid shape.
func forgeries() []struct {
	name, want string
	top        *forged
	entries    uint64
} {
	type forgery = struct {
		name, want string
		top        *forged
		entries    uint64
	}
	full := func(base uint64) *forged { return forgedLeaf(base, 1<<32-1) }
	spread := func(from, n, step uint64) (keys []uint64) {
		for i := range n {
			keys = append(keys, from+i*step)
		}
		return keys
	}
	list := []forgery{
		{"as it should be", "", forgedBranch(0, 5, map[uint]*forged{0: full(0), 1: full(32), 4: forgedBucket(130, 170), 31: full(992)}), 0},
		{"leaf in another slot", "does not belong at slot 1", forgedBranch(0, 5, map[uint]*forged{0: full(0), 1: full(64)}), 0},
		{"leaf twice", "", forgedBranch(0, 5, map[uint]*forged{0: full(0), 1: full(0)}), 0},
		{"branch in another slot", "does not belong at slot 1", forgedBranch(0, 10, map[uint]*forged{0: full(0), 1: forgedBranch(2048, 5, map[uint]*forged{0: full(2048), 1: full(2080)})}), 0},
		{"branch of the same shift", "does not belong at slot 0", forgedBranch(0, 5, map[uint]*forged{1: full(32), 0: forgedBranch(0, 5, map[uint]*forged{0: full(0), 2: full(64)})}), 0},
		{"bucket in another slot", "does not belong at slot 1", forgedBranch(0, 5, map[uint]*forged{0: full(0), 1: forgedBucket(64, 70)}), 0},
		{"bucket over the next kid", "does not belong at slot 1", forgedBranch(0, 5, map[uint]*forged{0: full(0), 1: forgedBucket(33, 40, 70), 2: full(64)}), 0},
		{"bucket in a run with another kid", "does not belong at slot 1", forgedBranch(0, 5, map[uint]*forged{1: forgedBucket(33, 70), 3: full(96)}), 0},
		{"bucket beyond the branch", "does not belong at slot 31", forgedBranch(0, 5, map[uint]*forged{0: full(0), 31: forgedBucket(993, 1<<20)}), 0},
		{"bucket beyond the branch, in the slot", "does not belong at slot 31", forgedBranch(0, 5, map[uint]*forged{0: full(0), 31: forgedBucket(993, 2017)}), 0},
		{"two buckets for one", "in 2 buckets, want one", forgedBranch(0, 5, map[uint]*forged{0: full(0), 8: forgedBucket(256, 260), 9: forgedBucket(290)}), 0},
		{"branch for a bucket", "in 2 buckets, want one", forgedBranch(0, 5, map[uint]*forged{0: forgedBucket(spread(1, 10, 1)...), 9: forgedBucket(spread(290, 10, 1)...)}), 0},
		{"bucket out of order", "malformed", forgedBucket(5, 4), 0},
		{"bucket with a key twice", "malformed", forgedBucket(5, 5), 0},
		{"bucket too large", "malformed", forgedBucket(spread(0, 30, 100)...), 0},
		{"bucket for a leaf", "malformed", forgedBucket(spread(0, 16, 1)...), 0},
		{"leaf for a bucket", "malformed", forgedLeaf(0, 1<<15-1), 0},
		{"leaf between blocks", "malformed", forgedLeaf(16, 1<<32-1), 0},
		{"branch of one", "malformed", forgedBranch(0, 5, map[uint]*forged{0: full(0)}), 0},
		{"branch between digits", "malformed", forgedBranch(0, 6, map[uint]*forged{0: full(0), 1: full(64)}), 0},
		{"branch on a leaf's digit", "malformed", forgedBranch(0, 0, map[uint]*forged{0: full(0), 1: full(64)}), 0},
		{"branch with bits below its prefix", "malformed", forgedBranch(32, 5, map[uint]*forged{0: full(0), 1: full(32)}), 0},
		{"slots beyond the key", "malformed", forgedBranch(0, 60, map[uint]*forged{0: full(0), 16: full(32)}), 0},
		{"bucket of more entries", "is of 3 entries", forgedBucket(1, 2), 3},
		{"leaf of fewer entries", "is of 31 entries", full(0), 31},
		{"branch of few entries", "is of 15 entries", forgedBranch(0, 5, map[uint]*forged{0: full(0), 1: full(32)}), 15},
		{"branch of too many", "is of 1025 entries", forgedBranch(0, 5, map[uint]*forged{0: full(0), 1: full(32)}), 1025},
		{"more entries than said", "remote map of 63 entries shows 64", forgedBranch(0, 5, map[uint]*forged{0: full(0), 1: full(32)}), 63},
	}
	many := map[uint]*forged{}
	for s := range uint(32) {
		many[s] = full(uint64(s) * 32)
	}
	list = append(list, forgery{"more nodes than entries", "shows 0, in 33 nodes", forgedBranch(0, 5, many), 16})
	for i := range list {
		if list[i].entries == 0 {
			list[i].entries = list[i].top.entries()
		}
	}
	return list
}

// TestForgedMaps: a walk over a remote map accepts only the canonical shape, with or without a local map to compare. A
// duplicated leaf is detected by its position or its digest.
func TestForgedMaps(t *testing.T) {
	locals := []Map{{}, keys(3, func(i uint64) uint64 { return i }), keys(2000, func(i uint64) uint64 { return i }), holed(5000)}
	for _, f := range forgeries() {
		for i, local := range locals {
			remote := func() Remote { return &forger{top: f.top, entries: f.entries} }
			_, asSecond := DiffRemotes(&wire{m: local}, remote())
			_, asFirst := DiffRemotes(remote(), &wire{m: local})
			for _, err := range []error{asSecond, asFirst} {
				if fine := f.name == "as it should be"; fine != (err == nil) || !fine && !strings.Contains(err.Error(), f.want) {
					t.Errorf("%s, against map %d: error %v, want %q", f.name, i, err, f.want)
				}
			}
		}
	}
}

// TestForgedPlaces: a node that equals one of the other map, but is at an impossible position, is refused.
func TestForgedPlaces(t *testing.T) {
	far := forgedBranch(1<<20, 5, map[uint]*forged{0: forgedLeaf(1<<20, 1<<32-1), 1: forgedLeaf(1<<20+32, 1<<32-1)})
	near := forgedBranch(0, 5, map[uint]*forged{0: far.kids[0], 1: forgedLeaf(32, 1<<32-1)})
	_, err := DiffRemotes(&forger{top: far, entries: 64}, &forger{top: near, entries: 64})
	if err == nil || !strings.Contains(err.Error(), "at different places") {
		t.Errorf("a node at two places: %v", err)
	}
	twice := forgedBranch(0, 5, map[uint]*forged{0: near.kids[1], 1: near.kids[1]})
	_, err = DiffRemotes(&forger{top: twice, entries: 64}, &forger{top: near.kids[1], entries: 32})
	if err == nil || !strings.Contains(err.Error(), "twice") {
		t.Errorf("the other's node at two places: %v", err)
	}
}

// TestForgedChain: branches with identical children would double the requests at each level.
func TestForgedChain(t *testing.T) {
	n := forgedLeaf(0, 1<<32-1)
	for shift := uint8(5); shift <= 60; shift += 5 {
		n = forgedBranch(0, shift, map[uint]*forged{0: n, 1: n})
	}
	remote := &forger{top: n, entries: 1 << 50}
	if _, err := DiffRemotes(&wire{}, remote); err == nil || remote.asked > 3 {
		t.Errorf("%d nodes read, error %v", remote.asked, err)
	}
}

// TestNodesBounds: both the nodes that are remembered and the nodes per response are limited.
func TestNodesBounds(t *testing.T) {
	top := forgedBranch(0, 60, map[uint]*forged{0: forgedLeaf(0, 1<<32-1), 1: forgedLeaf(1<<60, 1<<32-1)})
	for _, c := range []struct {
		named uint64
		want  string
	}{{maxNamed - 2, "<nil>"}, {maxNamed - 1, "remote map: more than 4194304 nodes differ"}} {
		f := newForeignMap(&forger{top: top, entries: 1 << 40})
		f.named = c.named
		if _, err := f.take(place{}, &top.View, Hash{}); fmt.Sprint(err) != c.want {
			t.Errorf("%d nodes named and two more: %v, want %q", c.named, err, c.want)
		}
	}
	m := holed(5000)
	if _, err := m.Nodes(testHasher{}, make([]Ref, MaxRefs)); err != nil {
		t.Error(err)
	}
	if _, err := m.Nodes(testHasher{}, make([]Ref, MaxRefs+1)); err == nil || !strings.Contains(err.Error(), "1025 nodes asked for") {
		t.Errorf("%d refs: %v", MaxRefs+1, err)
	}
	above := keys(100, func(i uint64) uint64 { return 64 + i }) // nothing starts at slot 0
	if _, err := above.Nodes(testHasher{}, []Ref{{Key: 0, Depth: 1}}); err == nil || !strings.Contains(err.Error(), "no node at depth 1") {
		t.Errorf("a ref below all kids: %v", err)
	}
}

// TestWrongAnswers: answers that are too short, too long or of the wrong count, and an empty map with the root of another.
func TestWrongAnswers(t *testing.T) {
	bucket := keys(20, func(i uint64) uint64 { return i * 1000 })
	full := keys(32, func(i uint64) uint64 { return i })
	branch := holed(5000)
	for _, c := range []struct {
		name, want string
		m          Map
		lie        func([]View) []View
	}{
		{"an answer missing", "0 answers to 1", bucket, func(v []View) []View { return nil }},
		{"an answer too many", "2 answers to 1", bucket, func(v []View) []View { return append(v, v[0]) }},
		{"another kind", "malformed", bucket, func(v []View) []View { v[0].Kind = 9; return v }},
		{"a bucket with a base", "malformed", bucket, func(v []View) []View { v[0].Base = 1; return v }},
		{"a bucket with a shift", "malformed", bucket, func(v []View) []View { v[0].Shift = 5; return v }},
		{"a bucket with slots", "malformed", bucket, func(v []View) []View { v[0].Used = 1; v[0].Hashes = append(v[0].Hashes, Hash{}); return v }},
		{"a leaf with a shift", "malformed", full, func(v []View) []View { v[0].Shift = 5; return v }},
		{"a leaf with a key", "malformed", full, func(v []View) []View { v[0].Keys = []uint64{1}; v[0].Hashes = append(v[0].Hashes, Hash{}); return v }},
		{"a branch with a key", "malformed", branch, func(v []View) []View { v[0].Keys = []uint64{1}; v[0].Hashes = append(v[0].Hashes, Hash{}); return v }},
	} {
		checkLie(t, c.name, c.want, c.m, c.lie)
	}
	for kind, m := range map[string]Map{"bucket": bucket, "leaf": full, "branch": branch} {
		checkLie(t, "a hash too many of a "+kind, "malformed", m, func(v []View) []View { v[0].Hashes = append(v[0].Hashes, Hash{}); return v })
		checkLie(t, "a hash missing of a "+kind, "malformed", m, func(v []View) []View { v[0].Hashes = v[0].Hashes[1:]; return v })
		checkLie(t, "no hash of a "+kind, "malformed", m, func(v []View) []View { v[0].Hashes = nil; return v })
	}
	empty := &headed{root: Hash{1}}
	for _, err := range []error{
		second(DiffRemotes(&wire{m: bucket}, empty)),
		second(DiffRemotes(empty, &wire{m: bucket})),
	} {
		if err == nil || !strings.Contains(err.Error(), "not that of an empty map") {
			t.Errorf("an empty map with another root: %v", err)
		}
	}
}

func second[T any](_ T, err error) error { return err }

func checkLie(t *testing.T, name, want string, m Map, lie func([]View) []View) {
	t.Helper()
	remote := &liar{wire{m: m}, lie}
	for _, err := range []error{
		second(DiffRemotes(&wire{}, remote)),
		second(DiffRemotes(remote, &wire{})),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", name, err, want)
		}
	}
}

// liar changes every answer.
type liar struct {
	wire
	change func([]View) []View
}

func (l *liar) Nodes(refs []Ref) ([]View, error) {
	views, err := l.wire.Nodes(refs)
	return l.change(views), err
}

// headed is a remote map that has only a root.
type headed struct{ root Hash }

func (h *headed) Head() (uint64, Hash)        { return 0, h.root }
func (h *headed) Nodes([]Ref) ([]View, error) { return nil, errors.New("there are no nodes") }
