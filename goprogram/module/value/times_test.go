package value

import (
	"math"
	"testing"
	"time"
)

func TestDurationsShrinkToRoundOnes(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ from, least, most, want time.Duration }{
		{from: 1234 * ms, least: 0, most: Day, want: 0},
		{from: math.MaxInt64, least: 61 * time.Second, most: math.MaxInt64, want: 5 * time.Minute},
		{from: 1234 * ms, least: 1001 * ms, most: Day, want: 2 * time.Second},
		{from: 1234*ms + 7, least: 1001 * ms, most: 1300 * ms, want: 1234 * ms},
		{from: math.MinInt64, least: math.MinInt64, most: -1, want: -ms},
		{from: 7, least: 7, most: 7, want: 7},
	} {
		got := c.from
		SimplifyDuration(c.from, func(d time.Duration) bool {
			if d >= c.least && d <= c.most {
				got = d
			}
			return got == d
		})
		if got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
