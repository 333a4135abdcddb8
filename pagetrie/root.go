package pagetrie

import (
	"sync"

	"github.com/lockstep-raft/lockstep/pagetrie/sha256x2"
)

// Root returns the Merkle root of the map. It depends only on the keys and on h's hashes of the values. Nodes cache
// their digests, so maps that share nodes must use equivalent hashers. Concurrent calls are safe and at worst repeat
// work.
//
// Cost: one SHA-256 computation for the root, for each node without a cached digest, and for each changed group of 8
// slots in a leaf or branch. HashValue is called for each value in a changed group or bucket. Two nodes are hashed at a
// time if the CPU allows.
func (m Map) Root(h Hasher) Hash {
	d := digester{hasher: h}
	return d.root(m.root)
}

// digester computes digests and counts its work.
type digester struct {
	hasher Hasher
	buf    []byte
	calls  int // number of SHA-256 computations
	values int // number of values hashed
	*stages
}

// spareStages pools the buffers of digesters.
var spareStages = sync.Pool{New: func() any { return new(stages) }}

func (d *digester) value(v Value) Hash {
	d.values++
	return d.hasher.HashValue(v)
}

// sum returns the digest of a single message.
func (d *digester) sum(message []byte) Hash {
	d.calls++
	d.buf = message[:0]
	return sha256x2.Sum(message)
}

// emptyRoot is the root of the map without entries.
var emptyRoot = Hash(sha256x2.Sum(appendEmptyRoot(nil)))

func (d *digester) root(n node) Hash {
	if n == nil {
		return emptyRoot
	}
	return d.seal(uint64(n.entries()), d.node(n))
}

// seal returns the root of a non-empty map whose top node has the given digest.
func (d *digester) seal(entries uint64, digest Hash) Hash {
	d.calls++
	return sha256x2.Sum(appendRoot(make([]byte, 0, 64), entries, &digest))
}

// node returns the digest of n. It also computes and caches the digests of all nodes below n.
func (d *digester) node(n node) Hash {
	if digest, ok := digestOf(n); ok {
		return digest
	}

	d.stages = spareStages.Get().(*stages)
	d.collect(n)
	d.finish(maxHeight)
	spareStages.Put(d.stages)
	d.stages = nil
	return d.settled(n)
}

// settled returns the digest of n, which must already have been computed.
func (d *digester) settled(n node) Hash {
	digest, ok := digestOf(n)
	if !ok { // another goroutine is storing this bucket's digest, so compute it again
		return d.bucket(n.(*bucket))
	}
	return digest
}

func (d *digester) bucket(b *bucket) Hash {
	var hashes [bucketMax]Hash
	for i, e := range b.ents() {
		hashes[i] = d.value(e.Value)
	}
	return d.sum(appendBucket(d.buf, b.ents(), hashes[:b.n]))
}
