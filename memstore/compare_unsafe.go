//go:build cgo

package memstore

import (
	"unsafe"

	"github.com/lockstep-raft/lockstep/memstore/internal/pagecmp"
)

const (
	lineShift = 6 // log2 of the size of a CPU cache line
	lineSize  = 1 << lineShift
	pageLines = pagecmp.Lines
	// compareBatch is the number of pages that are compared as a group. One cache line of each page is compared before
	// any page is compared in full, so that their cache misses overlap.
	compareBatch = 32
)

// batch is a group of pages being compared.
type batch struct {
	n     int
	page  [compareBatch]uint32
	live  [compareBatch]uintptr
	old   [compareBatch]uintptr
	peek  [compareBatch]uint64 // non-zero if the page differs in the line hinted by Memory.lines
	equal [compareBatch]bool

	searched int // pages whose difference was not in the hinted line
}

// compareBatched appends the pages of b that differ from the version to changed, and empties b. For each such page, it
// records a differing cache line in m.lines, which the next comparison checks first.
func (m *Memory) compareBatched(b *batch, changed []PageIndex) []PageIndex {
	for k, i := range b.page[:b.n] {
		b.live[k], b.old[k] = m.addr(i), m.oldAddr(i)
	}

	// Load one word of each line first. The loop is so short that the CPU has all its cache misses in flight at once.
	for k, i := range b.page[:b.n] {
		at := uintptr(*m.line(i)) * lineSize
		b.peek[k] = *(*uint64)(pointerTo(b.live[k] + at)) ^ *(*uint64)(pointerTo(b.old[k] + at))
	}
	for k, i := range b.page[:b.n] {
		at := uintptr(*m.line(i)) * lineSize
		b.peek[k] |= lineXor(b.live[k]+at, b.old[k]+at)
	}

	// Only a page that is equal in its hinted line must be compared in full.
	for k := range b.n {
		b.equal[k] = b.peek[k] == 0
	}
	for k := 0; k < b.n; k++ {
		if b.equal[k] {
			next := min(k+1, b.n-1)
			if line := difference(b.live[k], b.old[k], b.live[next], b.old[next]); line < pageLines {
				b.equal[k] = false
				b.searched++
				*m.line(b.page[k]) = uint8(line)
			}
		}
		if !b.equal[k] {
			changed = append(changed, PageIndex(b.page[k]))
		}
	}
	b.n = 0
	return changed
}

// fewLines is the initial length of Memory.lines, a power of two.
const fewLines = 4096

// line returns page i's entry in m.lines, the hint of where to start comparing it.
func (m *Memory) line(i uint32) *uint8 { return &m.lines[i&uint32(len(m.lines)-1)] }

// ownLines grows m.lines until every page below end has its own entry, so that parallel comparisons never write the
// same entry.
func (m *Memory) ownLines(end uint32) {
	n := len(m.lines)
	for n < int(end) {
		n *= 2
	}
	if n > len(m.lines) {
		m.lines = make([]uint8, n)
	}
}

// oldAddr returns the address of a page's bytes in the memory's version.
func (m *Memory) oldAddr(i uint32) uintptr {
	if h := m.handle(i); h != 0 {
		return m.store.arena.slotAddr(m.store.check(h))
	}
	return addrOf(zeroPage[:])
}

// lineXor returns 0 if two cache lines are equal.
func lineXor(a, b uintptr) (x uint64) {
	p, q := (*[8]uint64)(pointerTo(a)), (*[8]uint64)(pointerTo(b))
	for i := range p {
		x |= p[i] ^ q[i]
	}
	return x
}

// difference returns the index of the first cache line in which the pages at a and b differ, or pageLines if they are
// equal. It prefetches the pages at nextA and nextB, which will be compared next.
func difference(a, b, nextA, nextB uintptr) int {
	return pagecmp.First((*byte)(pointerTo(a)), (*byte)(pointerTo(b)), (*byte)(pointerTo(nextA)), (*byte)(pointerTo(nextB)))
}

// pointerTo converts an address to a pointer. It must lie outside the Go heap or in a package-level variable.
func pointerTo(addr uintptr) unsafe.Pointer { return *(*unsafe.Pointer)(unsafe.Pointer(&addr)) }
