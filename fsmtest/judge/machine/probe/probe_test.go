package probe

import (
	"slices"
	"testing"
)

func TestKindsAreTakenOnce(t *testing.T) {
	for _, n := range []int{2, 2, Rejected, 0} {
		Kind(n)
	}
	if got, want := TakeKinds(), []int{2, Rejected, 0}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if left := TakeKinds(); len(left) > 0 {
		t.Errorf("%v would count for the next entry too", left)
	}
}

func TestBlocksAreTakenOnceAndInOrder(t *testing.T) {
	for _, n := range []int{MaxBlocks - 1, 64, 0, 63, 64} {
		Block(n)
	}
	if got, want := TakeBlocks(), []int{0, 63, 64, MaxBlocks - 1}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := TakeBlocks(); got != nil {
		t.Errorf("the second call returned %v", got)
	}
}
