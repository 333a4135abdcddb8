package memstore

import (
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/pagetrie/sha256x2"
)

// HashPage returns the hash of one page's contents: SHA-256 over the 4096 bytes followed by a domain tag. The tag comes
// last because there it fits into SHA-256's last padding block and costs nothing. Preconditions: len(page) == PageSize.
func HashPage(page []byte) pagetrie.Hash {
	if len(page) != PageSize {
		panic("memstore: HashPage: not a page")
	}
	return sha256x2.SumSuffix(page, []byte(pageHashDomain))
}

// hashGrain is the number of pages that a worker hashes at a time.
const hashGrain = 64

// HashPagePair returns HashPage(a) and HashPage(b). On a suitable CPU it takes little longer than one HashPage. a and b
// must be PageSize bytes long.
func HashPagePair(a, b []byte) (x, y pagetrie.Hash) {
	if len(a) != PageSize || len(b) != PageSize {
		panic("memstore: HashPagePair: not a page")
	}
	return sha256x2.SumSuffix2(a, b, []byte(pageHashDomain))
}

// HashPages sets hashes[i] to HashPage of the i-th page in pages, for all i. It hashes up to 16 pages at a time.
// Preconditions: len(pages) == len(hashes)*PageSize.
func HashPages(pages []byte, hashes []pagetrie.Hash) {
	if len(pages) != len(hashes)*PageSize {
		panic("memstore: HashPages: not one page for each hash")
	}

	var batch hashBatch
	for i := range hashes {
		batch.add(i, pages[i*PageSize:][:PageSize])
		if batch.full() || i == len(hashes)-1 {
			batch.flush(func(i int, sum pagetrie.Hash) { hashes[i] = sum })
		}
	}
}

// hashBatch collects pages to hash them at once. The zero value is empty.
type hashBatch struct {
	n     int
	ids   [sha256x2.Lanes]int
	pages [sha256x2.Lanes][]byte
}

// add appends a page to a batch that is not full. id identifies the page to the caller.
func (b *hashBatch) add(id int, page []byte) {
	b.ids[b.n] = id
	b.pages[b.n] = page
	b.n++
}

func (b *hashBatch) full() bool { return b.n == len(b.pages) }

// flush calls done with the id and the HashPage of each page, and empties the batch.
func (b *hashBatch) flush(done func(id int, sum pagetrie.Hash)) {
	if b.n == 0 {
		return
	}

	var sums [sha256x2.Lanes][sha256x2.Size]byte
	sha256x2.SumSuffixAll(sums[:], b.pages[:b.n], []byte(pageHashDomain))
	for i, id := range b.ids[:b.n] {
		done(id, sums[i])
	}
	b.n = 0
}

// HashValue returns HashPage of the page behind h. The result is cached.
func (s *Store) HashValue(h pagetrie.Value) pagetrie.Hash {
	slot := s.check(h)
	if sum, ok := s.hashed(h, slot); ok {
		return sum
	}
	sum := HashPage(s.arena.slotBytes(slot))
	s.keepHash(h, slot, sum)
	return sum
}

// HashValues sets hashes[i] to HashValue(values[i]) for all i. It hashes uncached pages 16 at a time, and large
// batches on all CPUs. It implements pagetrie.BatchHasher.
func (s *Store) HashValues(values []pagetrie.Value, hashes []pagetrie.Hash) {
	parallel(len(values), s.batchSize(hashGrain), func(lo, hi int) { s.hashInBatches(values[lo:hi], hashes[lo:hi]) })
}

// HashAll computes the hashes of many pages on all processors, and caches them for a later Version.Root. Zero handles
// are skipped.
func (s *Store) HashAll(handles []pagetrie.Value) {
	parallel(len(handles), s.batchSize(hashGrain), func(lo, hi int) { s.hashInBatches(handles[lo:hi], nil) })
}

// hashInBatches computes and caches the hashes of the pages behind values. If hashes is not nil, hashes[i] receives the
// hash of values[i]. Zero handles are skipped.
func (s *Store) hashInBatches(values []pagetrie.Value, hashes []pagetrie.Hash) {
	report := func(i int, sum pagetrie.Hash) {
		if hashes != nil {
			hashes[i] = sum
		}
	}
	keep := func(i int, sum pagetrie.Hash) {
		s.keepHash(values[i], slotOf(values[i]), sum)
		report(i, sum)
	}

	var batch hashBatch
	for i, h := range values {
		if h == 0 {
			continue
		}
		slot := s.check(h)
		if sum, ok := s.hashed(h, slot); ok {
			report(i, sum)
			continue
		}
		batch.add(i, s.arena.slotBytes(slot))
		if batch.full() {
			batch.flush(keep)
		}
	}
	batch.flush(keep)
}

// hashed returns the hash of a live page if it is cached or stored in the page's checkpoint.
func (s *Store) hashed(h pagetrie.Value, slot uint32) (sum pagetrie.Hash, ok bool) {
	if t, i := s.arena.table(slot); atomic.LoadUint32(&t.hashed[i]) == uint32(h>>32) {
		return t.hashes[i], true
	}

	b := s.fileOf(h)
	if b == nil || b.hash == nil {
		return sum, false
	}
	sum = b.hash(PageCount(slot - b.firstSlot()))
	s.keepHash(h, slot, sum)
	return sum, true
}

// keepHash caches sum as the hash of the page behind h, unless another goroutine is doing so.
func (s *Store) keepHash(h pagetrie.Value, slot uint32, sum pagetrie.Hash) {
	t, i := s.arena.table(slot)
	// state is the generation of the handle whose hash the slot caches. It is set last, so that a reader never sees
	// half a hash.
	state := &t.hashed[i]
	old := atomic.LoadUint32(state)
	if old == uint32(h>>32) || old == hashBusy {
		return
	}
	if atomic.CompareAndSwapUint32(state, old, hashBusy) {
		t.hashes[i] = sum
		atomic.StoreUint32(state, uint32(h>>32))
	}
}
