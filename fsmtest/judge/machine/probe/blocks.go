package probe

import (
	"math/bits"
	"sync/atomic"
)

// MaxBlocks limits the blocks of code that can have a probe.
const MaxBlocks = 1 << 17

// blocks has a bit for each block. Probes run in hot loops and on any goroutine, so they take no lock.
var blocks [MaxBlocks / 64]atomic.Uint64

// Block reports that the block of code number n has begun.
func Block(n int) {
	word, bit := &blocks[n/64], uint64(1)<<(n%64)
	for old := word.Load(); old&bit == 0 && !word.CompareAndSwap(old, old|bit); {
		old = word.Load()
	}
}

// TakeBlocks returns the blocks that were reported since its last call, in ascending order.
func TakeBlocks() (taken []int) {
	for i := range blocks {
		if blocks[i].Load() == 0 {
			continue
		}
		for word := blocks[i].Swap(0); word != 0; word &= word - 1 {
			taken = append(taken, 64*i+bits.TrailingZeros64(word))
		}
	}
	return taken
}
