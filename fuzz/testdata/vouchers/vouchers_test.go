package vouchers

import (
	"errors"
	"testing"
)

func TestVouchers(t *testing.T) {
	const key = "The quick brown fox jumps over the lazy dog"
	b := New("")
	first, _ := b.Issue(key)
	second, _ := b.Issue(key)
	snapshot, _ := b.Snapshot()
	if err := errors.Join(b.Restore(snapshot), b.Freeze(first), b.Spend(second)); err != nil {
		t.Fatal(err)
	}
}
