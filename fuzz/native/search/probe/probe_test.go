package probe

import (
	"slices"
	"testing"
)

func TestEachBlockCountsOnceInACall(t *testing.T) {
	for range 2 {
		for _, block := range []uint16{7, 0, 7, Blocks - 1} {
			Hit(block)
		}
		if got, want := Take(), []uint16{7, 0, Blocks - 1}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
