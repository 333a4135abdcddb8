package snapshot

import "slices"

// extent is a run of consecutive pages of a memory that all come from one layer, where they are either stored
// consecutively or all marked as zero.
type extent struct {
	first, count uint64
	layer        int
	position     uint64 // position of the first page in its layer's file
	zero         bool
}

func (e extent) end() uint64 { return e.first + e.count }

// part returns the part of e with the pages in [lo, hi).
func (e extent) part(lo, hi uint64) extent {
	e.position += lo - e.first
	e.first, e.count = lo, hi-lo
	return e
}

// overlay stacks the page indexes of layers, given oldest first, so that newer ones hide older ones. It returns the
// visible extents in ascending order, including those marked as zero. In the result, layers[i] has the layer number
// base+i. The cost is proportional to the number of ranges.
func overlay(layers []*pageIndex, base int) []extent {
	var seen []extent
	for i, layer := range slices.Backward(layers) {
		seen = under(seen, layer.ranges, base+i)
	}
	return seen
}

// under adds an older layer, given by its page ranges and its number, below the extents in upper. It returns all of
// upper and the parts of the older layer that upper does not hide, in ascending order.
func under(upper []extent, ranges []pageRange, layer int) []extent {
	out := make([]extent, 0, len(upper)+len(ranges))
	i := 0
	for _, r := range ranges {
		e := extent{first: r.first, count: r.count, layer: layer, position: r.position, zero: r.zero}
		at, end := e.first, e.end()
		for ; i < len(upper) && upper[i].end() <= at; i++ {
			out = append(out, upper[i])
		}
		for at < end {
			if i == len(upper) || upper[i].first >= end {
				out = append(out, e.part(at, end))
				break
			}
			if upper[i].first > at {
				out = append(out, e.part(at, upper[i].first))
			}
			at = upper[i].end()
			if at > end {
				break
			}
			out = append(out, upper[i])
			i++
		}
	}
	return append(out, upper[i:]...)
}

// stored removes the extents that are marked as zero, in place, and returns the rest.
func stored(all []extent) []extent {
	return slices.DeleteFunc(all, func(e extent) bool { return e.zero })
}

// flatSize returns the number of pages and of page ranges that the extents would have if they were merged into a single
// page file.
func flatSize(extents []extent) (pages, ranges uint64) {
	var end uint64
	for i, e := range extents {
		if i == 0 || e.first != end {
			ranges++
		}
		pages += e.count
		end = e.end()
	}
	return pages, ranges
}

// flatBytes returns the length of the single file that flatSize describes, or 0 for a memory without pages.
func flatBytes(extents []extent) uint64 {
	pages, ranges := flatSize(extents)
	if pages == 0 {
		return 0
	}
	return pages*(PageSize+hashBytes) + ranges*rangeBytes + footerBytes
}
