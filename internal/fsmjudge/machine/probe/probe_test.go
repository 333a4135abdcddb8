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
