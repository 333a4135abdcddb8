package clustertest

import (
	"sync"
	"time"
)

// loopClock is the time by which steps are scheduled and a run's limits are measured. It is the clients' time without
// the pauses: it stands still while one lasts. The zero value runs. It is safe for concurrent use.
type loopClock struct {
	mu      sync.Mutex
	stopped time.Duration // the total of the earlier stops
	// restarted is nil while the clock runs. Otherwise the clock has stood since stoppedAt, and held counts the
	// goroutines that wait for it.
	restarted chan struct{}
	stoppedAt time.Time
	held      int
	// limit, unless it is nil, fires when the clock shows deadline.
	limit    *time.Timer
	deadline time.Time
}

func (c *loopClock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.restarted != nil {
		return c.stoppedAt.Add(-c.stopped)
	}
	return time.Now().Add(-c.stopped)
}

func (c *loopClock) since(t time.Time) time.Duration { return c.now().Sub(t) }

// setLimit returns a timer that fires when the clock has run for d. It must be called once, before the first stop.
func (c *loopClock) setLimit(d time.Duration) *time.Timer {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline = time.Now().Add(d)
	c.limit = time.NewTimer(d)
	return c.limit
}

// sleepUntil returns when the clock runs and shows t or a later time.
func (c *loopClock) sleepUntil(t time.Time) {
	for {
		time.Sleep(t.Sub(c.now()))
		c.awaitRestart()
		if !c.now().Before(t) {
			return
		}
	}
}

// awaitRestart returns when the clock runs.
func (c *loopClock) awaitRestart() {
	for {
		c.mu.Lock()
		restarted := c.restarted
		c.held++
		turn := c.held
		c.mu.Unlock()
		if restarted == nil {
			return
		}

		<-restarted
		time.Sleep(time.Duration(turn)) // goroutines that wake at one instant run in an unpredictable order
	}
}

// stop stops the clock. It reports false if the clock already stands.
func (c *loopClock) stop() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.restarted != nil {
		return false
	}
	c.restarted = make(chan struct{})
	c.stoppedAt = time.Now()
	c.held = 0
	c.limit.Stop()
	return true
}

// restart undoes a successful stop.
func (c *loopClock) restart() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopped += time.Since(c.stoppedAt)
	c.limit.Reset(time.Until(c.deadline.Add(c.stopped)))
	close(c.restarted)
	c.restarted = nil
}
