package fsmcheck

// histogram counts how often each byte value occurs in a snapshot. It is the same for snapshots that differ only in the
// order of their parts.
type histogram [256]int

func histogramOf(data []byte) (h histogram) {
	for _, b := range data {
		h[b]++
	}
	return h
}

// sameContents reports whether the last snapshots of two runs have the same bytes, in any order.
func sameContents(a, b *runResult) bool {
	return histogramOf(a.Final) == histogramOf(b.Final)
}

// distance returns two measures of how much two snapshots differ. d[0] is the sum of the differences between their
// counts of each byte value, and d[1] is the difference between their lengths. A timestamp in each snapshot affects
// d[0], but hardly d[1].
func (h *histogram) distance(other *histogram) (d [2]int) {
	for i := range h {
		d[0] += max(h[i]-other[i], other[i]-h[i])
		d[1] += h[i] - other[i]
	}
	d[1] = max(d[1], -d[1])
	return d
}
