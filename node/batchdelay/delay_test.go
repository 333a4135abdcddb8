package batchdelay

import (
	"testing"
	"time"
)

func TestWait(t *testing.T) {
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		took                  time.Duration
		answered, before, now int
		want                  time.Duration
	}{
		"a lone sender":      {ms, 1, 0, 1, 0},
		"one is missing":     {ms, 8, 8, 15, ms},
		"all are back":       {ms, 8, 8, 16, 0},
		"after a long round": {time.Second, 8, 8, 8, longest},
		"a large round":      {ms, 100, enough, enough, 0},
	} {
		p, start := new(Pace), time.Unix(1, 0)
		p.Wait(start, test.answered)
		p.Ended(start.Add(test.took), test.answered, test.before)
		if got := p.Wait(start.Add(test.took), test.now); got != test.want {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}

func TestSendersThatStayAwayAreSeldomWaitedFor(t *testing.T) {
	p, now, waits := new(Pace), time.Unix(1, 0), 0
	for range 10 * (restRounds + 1) {
		now = now.Add(time.Millisecond)
		p.Ended(now, 2, 2)
		for wait := p.Wait(now, 2); wait > 0; wait = p.Wait(now, 2) {
			now, waits = now.Add(wait), waits+1
		}
	}
	if waits != 10 {
		t.Errorf("%d waits, want 10", waits)
	}
}
