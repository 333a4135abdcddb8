package hostlimit

import (
	"math"
	"testing"
)

func TestLeastKnown(t *testing.T) {
	for _, tc := range []struct {
		host, goLimit int64
		want          uint64
	}{{900, 560, 560}, {560, 900, 560}, {900, math.MaxInt64, 900}, {0, 560, 560}, {0, math.MaxInt64, 0}} {
		if got := leastKnown(tc.host, tc.goLimit); got != tc.want {
			t.Errorf("%d and %d give %d, want %d", tc.host, tc.goLimit, got, tc.want)
		}
	}
}
