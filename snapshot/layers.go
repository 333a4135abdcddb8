package snapshot

import "slices"

// extent is a run of pages that come from one layer, in order.
type extent struct {
	first, count uint64
	layer        int
	position     uint64 // of the first page in its layer
	zero         bool
}

func (e extent) end() uint64 { return e.first + e.count }

// part returns the part of e with the pages in [lo, hi).
func (e extent) part(lo, hi uint64) extent {
	e.position += lo - e.first
	e.first, e.count = lo, hi-lo
	return e
}

// overlay merges page indexes, given oldest first, and returns the source of every page that they list, in ascending
// order. Layers are numbered from base. The cost is proportional to the number of ranges.
func overlay(layers []*pageIndex, base int) []extent {
	var seen []extent
	for i := len(layers) - 1; i >= 0; i-- {
		seen = under(seen, layers[i].ranges, base+i)
	}
	return seen
}

// under adds a layer's ranges wherever the extents of newer layers do not cover them.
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

// stored removes the extents that are declared zero, in place.
func stored(all []extent) []extent {
	return slices.DeleteFunc(all, func(e extent) bool { return e.zero })
}

// flatSize returns how many pages and how many ranges a single file with the pages of the extents has.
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
