// Package pagecmp finds where two 4 KiB pages differ.
package pagecmp

// Lines is how many cache lines of 64 bytes a page has.
const Lines = 64

// First returns the index of the first cache line in which the pages at a and b differ, or Lines if they are equal. It
// prefetches the same lines of the pages at nextA and nextB, because hardware prefetching stops at page boundaries. a
// and b must point to whole pages.
func First(a, b, nextA, nextB *byte) int {
	if wide {
		return first(a, b, nextA, nextB)
	}
	return plain(a, b)
}
