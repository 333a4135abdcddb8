package pagetrie

import "fmt"

// Ref identifies the node at Depth on the path to Key. The top node has depth 0.
type Ref struct {
	Key   uint64
	Depth uint8
}

// Remote is one version of a map on another machine. An implementation sends the refs there and calls [Map.Nodes].
type Remote interface {
	// Head returns the map's number of entries and its root, which must never change. They are trusted, and all nodes
	// are verified against them. To compare with an agreed map, return the agreed root rather than the root that the
	// peer reports.
	Head() (entries uint64, root Hash)
	// Nodes returns the view of each node in refs, in the same order and in one round trip. refs has at most MaxRefs
	// elements. The caller verifies the views, so they may come from an untrusted peer.
	Nodes(refs []Ref) ([]View, error)
}

// MaxRefs is the maximum number of nodes requested in one round trip: at most 1 MiB of hashes.
const MaxRefs = 1024

// Nodes returns the views of the nodes that refs identify. It fails if a node does not exist or there are more than
// MaxRefs.
func (m Map) Nodes(h Hasher, refs []Ref) ([]View, error) {
	if len(refs) > MaxRefs {
		return nil, fmt.Errorf("%d nodes asked for at once, at most %d are given", len(refs), MaxRefs)
	}
	d := digester{hasher: h}
	views := make([]View, 0, len(refs))
	for _, ref := range refs {
		n := m.root
		for range ref.Depth {
			x, ok := open(n).(*inner)
			if !ok || x.rank(x.slot(ref.Key)) == 0 {
				n = nil
				break
			}
			n = x.kids.at(x.rank(x.slot(ref.Key)) - 1)
		}
		if n == nil {
			return nil, fmt.Errorf("no node at depth %d for key %#x", ref.Depth, ref.Key)
		}
		views = append(views, d.view(n))
	}
	return views, nil
}

// RemoteChange is one key at which two maps on different machines differ.
type RemoteChange struct {
	Key                 uint64
	Local, Remote       Hash // hashes of the values; zero if HasLocal or HasRemote is false
	HasLocal, HasRemote bool
}

// keys returns the keys of v, which is a bucket or a leaf.
func (v *View) keys() []uint64 {
	if v.Kind == Bucket {
		return v.Keys
	}
	keys := make([]uint64, 0, len(v.Hashes))
	for rest := bitmap(v.Used); rest != 0; rest &= rest - 1 {
		keys = append(keys, v.Base+uint64(rest.lowest()))
	}
	return keys
}
