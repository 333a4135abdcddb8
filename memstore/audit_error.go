package memstore

import "fmt"

// AuditSlice is the number of pages that Memory.Audit reads at a time, which is the span of one page table. The kernel
// maps neighbouring pages on a fault, but never across page tables, so the audit can unmap every page that it caused to
// be mapped.
const AuditSlice = chunkPages

// AuditRoundPages is the number of pages that a replica audits for a round of one message, on average.
const AuditRoundPages = 16

// MismatchError reports a page whose live bytes differ from the memory's version between messages: a write was not
// committed, or not rolled back.
type MismatchError struct {
	Page PageIndex
	// Offset is the position within the page of the first byte that differs. Live is that byte's value in the memory,
	// and Stored its value in the version.
	Offset       int
	Live, Stored byte
}

func (e *MismatchError) Error() string {
	return fmt.Sprintf("page %d differs at byte %d: live memory has 0x%02x, the page trie 0x%02x",
		e.Page, e.Offset, e.Live, e.Stored)
}
