package value

import (
	"slices"
	"testing"
	"time"
)

func TestRoundConstants(t *testing.T) {
	amounts, durations := RoundConstants([]int64{1e8<<2 | 2, int64(Day)<<4 | 4, 3600, 0x5eed5eed, -1000})
	if !slices.Contains(amounts, 1e8) || slices.Contains(amounts, 0x5eed5eed) || slices.Min(amounts) < 0 {
		t.Errorf("amounts %v", amounts)
	}
	if !slices.Contains(durations, Day) || !slices.Contains(durations, time.Hour) {
		t.Errorf("durations %v, want an hour and a day among them", durations)
	}
}
