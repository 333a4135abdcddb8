package pagetrie

import (
	"cmp"
	"fmt"
	"slices"
)

// DiffRemotes returns the keys at which two remote maps differ, in ascending order. In each change, Local describes a
// and Remote describes b. Each node's digest is verified against its side's root from [Remote.Head]. Its position is
// verified too, so no key is reported twice or where a lookup would miss it. An invalid node is an error that names the
// node. More than 2^22 differing nodes are also an error.
//
// Cost: on each side, one round trip per level and per MaxRefs differing nodes. Equal subtrees are skipped. If the maps
// differ in height, one level of a common subtree may be fetched too.
func DiffRemotes(a, b Remote) ([]RemoteChange, error) {
	sides := [2]*farSide{newFarSide(a), newFarSide(b)}
	if sides[0].root == sides[1].root && sides[0].entries == sides[1].entries {
		return nil, nil
	}
	for len(sides[0].front)+len(sides[1].front) > 0 {
		for i, s := range sides {
			if err := s.descend(sides[1-i]); err != nil {
				return nil, err
			}
		}
	}
	return compareFar(sides[0].living(), sides[1].living()), nil
}

// farSide holds what DiffRemotes has fetched so far from one of the two remote maps.
type farSide struct {
	foreignMap
	depth   int // depth of the nodes in front, which are fetched next
	front   []*farNode
	known   map[Hash]*farNode // every node whose digest has been received
	entered []farEntry
}

// farNode is a remote node whose digest is known.
type farNode struct {
	place
	digest Hash
	above  *farNode
	same   bool // the other map has an identical node
}

// covered reports whether the other map has a node identical to n or to one of its ancestors, so that n holds no
// differences.
func (n *farNode) covered() bool {
	for ; n != nil; n = n.above {
		if n.same {
			return true
		}
	}
	return false
}

type farEntry struct {
	key  uint64
	hash Hash
	in   *farNode
}

func newFarSide(r Remote) *farSide {
	return &farSide{foreignMap: newForeignMap(r), known: map[Hash]*farNode{}, front: []*farNode{{}}}
}

// descend fetches the next level of this map, skipping the nodes that the other map is known to have too.
func (s *farSide) descend(other *farSide) error {
	if s.depth == 0 && s.entries == 0 {
		s.front = nil
		return s.checkEmpty()
	}
	front := slices.DeleteFunc(s.front, (*farNode).covered)
	s.front = nil
	for batch := range slices.Chunk(front, MaxRefs) {
		places := make([]place, len(batch))
		for i, n := range batch {
			places[i] = n.place
		}
		views, err := s.fetch(places, s.depth)
		if err != nil {
			return err
		}
		for i := range views {
			if err := s.enter(batch[i], &views[i], other); err != nil {
				return err
			}
		}
	}
	for i, n := range front {
		if n.in != nil && (i == 0 || n.in != front[i-1].in) {
			if err := n.in.check(); err != nil {
				return err
			}
		}
	}
	s.depth++
	return nil
}

// enter verifies v, the fetched view of node n. It records the entries of a leaf or bucket, and queues the children of
// a branch for the next level.
func (s *farSide) enter(n *farNode, v *View, other *farSide) error {
	digest, err := s.take(n.place, v, n.digest)
	if err != nil {
		return err
	}
	if n.above == nil {
		n.digest = digest
		if err := s.meet(n, other); err != nil {
			return err
		}
	}
	if v.Kind != Branch {
		for i, key := range v.keys() {
			s.entered = append(s.entered, farEntry{key, v.Hashes[i], n})
		}
		return nil
	}
	o := newOpened(v)
	for i, rest := 0, o.starts; rest != 0; i++ {
		kid := &farNode{place: place{o, rest.lowest()}, digest: v.Hashes[i], above: n}
		rest &= rest - 1
		if err := s.meet(kid, other); err != nil {
			return err
		}
		s.front = append(s.front, kid)
	}
	return nil
}

// meet records n in s.known and, if the other map has a node with the same digest, marks both as identical. A digest
// covers the node's keys, so meet returns an error if it occurs twice in one map, or at disjoint key ranges in the two
// maps.
func (s *farSide) meet(n *farNode, other *farSide) error {
	if twin := s.known[n.digest]; twin != nil {
		return fmt.Errorf("remote map has node %v twice, for keys %#x and %#x", n.digest, twin.first(), n.first())
	}
	s.known[n.digest] = n
	if twin := other.known[n.digest]; twin != nil {
		if twin.first() > n.last() || n.first() > twin.last() {
			return fmt.Errorf("remote maps have node %v at different places, for keys %#x and %#x", n.digest, n.first(), twin.first())
		}
		n.same, twin.same = true, true
	}
	return nil
}

// living returns the fetched entries that are not in a subtree common to both maps, in ascending key order.
func (s *farSide) living() []farEntry {
	list := slices.DeleteFunc(s.entered, func(e farEntry) bool { return e.in.covered() })
	slices.SortFunc(list, func(a, b farEntry) int { return cmp.Compare(a.key, b.key) })
	return list
}

// compareFar returns the differences between two lists of entries that are sorted by key. a is the Local side of each
// change.
func compareFar(a, b []farEntry) (changes []RemoteChange) {
	for len(a) > 0 || len(b) > 0 {
		var c RemoteChange
		inA := len(a) > 0 && (len(b) == 0 || a[0].key <= b[0].key)
		inB := len(b) > 0 && (len(a) == 0 || b[0].key <= a[0].key)
		if inA {
			c.Key, c.Local, c.HasLocal, a = a[0].key, a[0].hash, true, a[1:]
		}
		if inB {
			c.Key, c.Remote, c.HasRemote, b = b[0].key, b[0].hash, true, b[1:]
		}
		if !inA || !inB || c.Local != c.Remote {
			changes = append(changes, c)
		}
	}
	return changes
}
