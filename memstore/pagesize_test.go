//go:build cgo

package memstore

import (
	"strings"
	"testing"
)

func TestOtherPageSizesAreRefusedByName(t *testing.T) {
	if err := checkPageSize(4 << 10); err != nil {
		t.Error(err)
	}
	for size, want := range map[int]string{16 << 10: "pages of 16 KiB", 64 << 10: "pages of 64 KiB"} {
		if err := checkPageSize(size); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("pages of %d bytes: %v", size, err)
		}
	}
}
