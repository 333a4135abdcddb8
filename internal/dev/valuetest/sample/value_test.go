package sample

import (
	"math/big"
	"testing"
	"time"
)

// A description that hid a difference would let the property test pass wrongly.
func TestDescribeTellsValuesApart(t *testing.T) {
	var empty []int
	seen := map[string]any{}
	for _, v := range []any{
		"\xff", "\xfe", "\ufffd", Cents(1), Cents(100), int64(1<<53 + 1), float64(1 << 53),
		[]int{}, empty, &empty, (*[]int)(nil),
		Secret{n: 1}, Secret{}, Set{members: map[string]bool{"a": true}}, Set{}, *big.NewInt(1), big.Int{},
		time.Unix(0, 0), time.Unix(0, 1), Stamp{time.Unix(2, 0)}, Stamp{}, map[string]int{"a": 1}, map[string]int{"a": 2},
	} {
		if other, found := seen[Describe(v)]; found {
			t.Errorf("%#v and %#v are both %s", v, other, Describe(v))
		}
		seen[Describe(v)] = v
	}
}
