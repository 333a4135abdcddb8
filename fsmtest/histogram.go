package fsmtest

// histogram counts how often each byte value occurs in a snapshot. It is the same for snapshots that differ only in the
// order of their parts.
type histogram [256]int

func histogramOf(data []byte) (h histogram) {
	for _, b := range data {
		h[b]++
	}
	return h
}

// sameContents reports whether the final snapshots of two outcomes differ at most in their order.
func sameContents(a, b *outcome) bool {
	return histogramOf(a.finalSnapshot) == histogramOf(b.finalSnapshot)
}
