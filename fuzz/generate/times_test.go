package generate

import (
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

func TestTimesAreMostlyPlausible(t *testing.T) {
	v := newTestGenerator(nil)
	now, durations, times := time.Unix(1_800_000_000, 5), 0, 0
	for range 1000 {
		if d := v.duration(); d >= time.Millisecond && d <= value.Day {
			durations++
		}
		if v.time(now).Sub(now).Abs() <= value.Day {
			times++
		}
	}
	if min(durations, times) < 800 || max(durations, times) == 1000 {
		t.Errorf("of 1000, %d durations and %d times are plausible; want most, but not all", durations, times)
	}
}
