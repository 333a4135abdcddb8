package sources

import (
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// call is an entered Call, with the reads that it has served.
type call struct {
	Call
	// goroutine has entered the call.
	goroutine uint64

	sites map[protocol.Site]bool
	// draws counts the random numbers of each sequence.
	draws  map[uint64]uint64
	clocks map[clockKey]*clock
	// slept has the sum of each goroutine's sleeps.
	slept map[uint64]time.Duration
	// variedReads counts the reads of the clock that the Variation has applied to.
	variedReads int
}

type clockKey struct{ reader, goroutine uint64 }

func newCall(c Call, goroutine uint64) *call {
	return &call{Call: c, goroutine: goroutine, sites: map[protocol.Site]bool{}, draws: map[uint64]uint64{},
		clocks: map[clockKey]*clock{}, slept: map[uint64]time.Duration{}}
}

// variant returns the variant for the reads of a site, or 0 for the original.
func (c *call) variant(s protocol.Site) int {
	if v := c.Variation; v.Source == s.Source && (v.Line == "" || v.Line == s.Line) {
		return v.Variant
	}
	return 0
}

// read returns a random number, the clock in nanoseconds since 1970, or the variant of map order or of a seed.
func (c *call) read(kind int, r *reader, goroutine uint64) uint64 {
	variant := 0
	if r.site.Source != 0 {
		c.sites[r.site] = true
		variant = c.variant(r.site)
	}

	switch kind {
	case readClock:
		return uint64(c.Now.UnixNano() + int64(c.elapsed(r, goroutine)+c.clockOffset(variant)))
	case readRandom, readUnvaried:
		return c.draw(r, goroutine, variant)
	}
	return uint64(variant)
}

// draw returns a reader's next random number.
func (c *call) draw(r *reader, goroutine uint64, variant int) uint64 {
	// Other goroutines have a sequence of their own, so that one in the background cannot shift the call's numbers.
	sequence := r.id
	if goroutine != c.goroutine {
		sequence++
	}
	c.draws[sequence]++
	original := mix(mix(c.Key, sequence), c.draws[sequence])

	switch variant {
	case 0:
		return original
	case 1:
		return ^original // changes the toss of a coin for certain
	}
	return mix(original, uint64(variant))
}

// mix hashes two numbers, with the finalizer of SplitMix64.
func mix(a, b uint64) uint64 {
	x := a*0xd1342543de82ef95 + (b+1)*0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
