package ordered

import (
	"slices"
	"testing"
)

func TestAddKeepsTheFirstOfEqualItems(t *testing.T) {
	if got := Add([]int{3, 1}, 2, 3, 2, 0); !slices.Equal(got, []int{3, 1, 2, 0}) {
		t.Errorf("got %v", got)
	}
}

func TestFindReturnsTheFirstOrZero(t *testing.T) {
	isEven := func(n int) bool { return n%2 == 0 }
	if first, none := Find([]int{1, 4, 2}, isEven), Find([]int{1}, isEven); first != 4 || none != 0 {
		t.Errorf("got %d and %d, want 4 and 0", first, none)
	}
}

func TestClosureHasTheNearestFirstAndEndsInACycle(t *testing.T) {
	edges := map[int][]int{1: {2, 3}, 2: {4, 1}, 3: {4}, 5: {1}}
	if got := Closure(func(n int) []int { return edges[n] }, 1, 1); !slices.Equal(got, []int{1, 2, 3, 4}) {
		t.Errorf("got %v", got)
	}
}
