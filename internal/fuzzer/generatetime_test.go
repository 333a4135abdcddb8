package fuzzer

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestTimesAreMostlyPlausible(t *testing.T) {
	v := valuer{Rand: rand.New(rand.NewPCG(1, 2)), r: &runner{}, weights: [sources]int{1, 1, 1, 1, 1, 1}}
	now, durations, times := time.Unix(1_800_000_000, 5), 0, 0
	for range 1000 {
		if d := v.duration(); d >= time.Millisecond && d <= day {
			durations++
		}
		if v.time(now).Sub(now).Abs() <= day {
			times++
		}
	}
	if min(durations, times) < 800 || max(durations, times) == 1000 {
		t.Errorf("of 1000, %d durations and %d times are plausible; want most, but not all", durations, times)
	}
}
