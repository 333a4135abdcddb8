package client

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"
)

const testWatchTimeout = 6 * time.Second

// watchThrough runs a watch for a minute, during which fail changes the cluster at 11 s, and a repair follows after the
// outage. It returns the watch's error, and how long after the failure that came.
func (s scenario) watchThrough(fail func(), outage time.Duration) (after time.Duration, last error) {
	s.client.watchTimeout = testWatchTimeout
	failsAt := time.Now().Add(11 * time.Second)
	defer time.AfterFunc(time.Until(failsAt), func() { s.set(fail) }).Stop()
	repair := func() { s.faults, s.leader = map[string]string{}, "A" }
	defer time.AfterFunc(time.Until(failsAt)+outage, func() { s.set(repair) }).Stop()

	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	for _, err := range watchInts(ctx, s.client) {
		last = err
	}
	s.set(repair)
	return time.Since(failsAt), last
}

func TestWatchWithoutALeaderIsCutOff(t *testing.T) {
	for _, fault := range []string{"down", "frozen", "election"} {
		runScenario(t, "abc", true, func(s scenario) {
			after, err := s.watchThrough(func() {
				s.faults = map[string]string{"a": fault, "b": fault, "c": fault}
				s.leader = ""
			}, time.Hour)

			// This cluster completes the poll that it holds.
			isInTime := after >= testWatchTimeout*3/4 && after <= testWatchTimeout*5/4
			if checkOutcome(t, err, ErrRefused); !errors.Is(err, ErrCutOff) || errors.Is(err, context.Canceled) || !isInTime {
				t.Errorf("%s: got %v after %v", fault, err, after)
			}
		})
	}
}

func TestWatchWithALeaderIsNotCutOff(t *testing.T) {
	for name, test := range map[string]struct {
		fail   func(*cluster)
		outage time.Duration
	}{
		"idle":            {fail: func(*cluster) {}},
		"a long election": {fail: func(c *cluster) { c.leader = "" }, outage: testWatchTimeout},
		"a frozen leader": {fail: func(c *cluster) { c.faults["a"], c.leader = "frozen", "B" }, outage: time.Hour},
		"no place to wait": {fail: func(c *cluster) { c.faults = map[string]string{"a": "full", "b": "full", "c": "full"} },
			outage: time.Hour},
	} {
		runScenario(t, "abc", true, func(s scenario) {
			_, err := s.watchThrough(func() { test.fail(s.cluster) }, test.outage)
			if errors.Is(err, ErrCutOff) || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: got %v", name, err)
			}
		})
	}
}

func TestASlowLoopIsNotCutOff(t *testing.T) {
	runScenario(t, "a", true, func(s scenario) {
		s.client.watchTimeout = time.Second
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
		defer cancel()
		for _, err := range watchInts(ctx, s.client) {
			if time.Sleep(10 * time.Second); errors.Is(err, ErrCutOff) {
				t.Error(err)
			}
		}
	})
}

// New watches take turns. They wait as long as the others get answers, and otherwise all end in time.
func TestCutOffOfWatchesThatWaitForTheirTurn(t *testing.T) {
	for delay, want := range map[time.Duration]error{500 * time.Millisecond: nil, time.Minute: ErrCutOff} {
		withNetwork(t, "a", func(n *network) {
			n.client.watchTimeout = time.Second
			n.answer = func(context.Context, string) (int, string) {
				time.Sleep(delay)
				return 422, `{"outcome":"error","error":"no such key","token":"t","status":"replied"}`
			}

			var watchers sync.WaitGroup
			for range 4 * maxFirstPolls {
				watchers.Go(func() {
					if err := n.call("watch", "M", 3*time.Second); !errors.Is(err, want) {
						t.Errorf("got %v, want %v", err, want)
					}
				})
			}
			watchers.Wait()
		})
	}
}
