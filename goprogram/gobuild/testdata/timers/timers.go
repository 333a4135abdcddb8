//go:build go1.23

// Package timers starts timers. Each one that outlives its call has the comment "outlives".
package timers

import (
	"context"
	"iter"
	"sync"
	"time"
)

type clock interface {
	After(time.Duration) <-chan time.Time
}

type realClock struct{}

func (realClock) After(d time.Duration) <-chan time.Time { return time.After(d) }

type T struct {
	n      int
	timer  *time.Timer
	timers map[string]*time.Timer
	ticker *time.Ticker
	jobs   chan chan int
	clock  clock
	after  func(time.Duration) <-chan time.Time
	once   sync.Once
	now    func() time.Time
	guard  *time.Timer
	pulse  *pulse
}

func New() *T {
	t := &T{clock: realClock{}, after: func(d time.Duration) <-chan time.Time { return time.After(d) }}
	t.ticker = time.NewTicker(time.Second) // outlives
	go t.work()
	go t.sweep()
	return t
}

func (t *T) tick() { t.n++ }

// work sleeps only while a call waits for it.
func (t *T) work() {
	for reply := range t.jobs {
		time.Sleep(time.Millisecond)
		reply <- 1
	}
}

func (t *T) sweep() {
	ticker := time.NewTicker(time.Minute) // outlives
	defer ticker.Stop()
	for range ticker.C {
		t.tick()
	}
}

// These are correct.

func (t *T) Sleeps()               { time.Sleep(time.Second) }
func (t *T) Receives()             { <-time.After(time.Second) }
func (t *T) UsesItsClock()         { <-t.clock.After(time.Second); <-t.after(time.Second) }
func (t *T) StopsAtOnce()          { defer time.AfterFunc(time.Hour, t.tick).Stop() }
func (t *T) IsDueAtOnce()          { time.AfterFunc(0, t.tick) }
func (t *T) StopsInHelper()        { t.arm(); defer t.disarm() }
func (t *T) StopsInResult()        { defer t.watchdog()() }
func (t *T) StopsTheWatch()        { timer := t.newTimer(); defer timer.Stop() }
func (t *T) arm()                  { t.timer = time.AfterFunc(time.Hour, t.tick) }
func (t *T) disarm()               { t.timer.Stop() }
func (t *T) newTimer() *time.Timer { return time.NewTimer(time.Hour) }

func (t *T) watchdog() func() {
	timer := time.AfterFunc(time.Hour, t.tick)
	return func() { timer.Stop() }
}

func guard(fast bool) *time.Timer {
	if fast {
		return time.NewTimer(time.Second)
	}
	return time.NewTimer(time.Hour)
}

func (t *T) StopsEither(fast bool) {
	timer := guard(fast)
	defer timer.Stop()
}

func (t *T) StopsItsOwnOrAnother(own bool) {
	var timer *time.Timer
	if own {
		timer = time.NewTimer(time.Minute)
	} else {
		timer = guard(true)
	}
	timer.Stop()
}

func (t *T) StopsInLoop() {
	first := time.NewTimer(time.Second)
	for _, timer := range []*time.Timer{first, time.NewTimer(time.Minute), time.NewTimer(time.Hour)} {
		timer.Stop()
	}
}

func (t *T) StopsByAnotherField() {
	t.arm()
	t.guard = t.timer
	t.guard.Stop()
}

func (t *T) StopsOnce() {
	t.arm()
	defer t.once.Do(t.disarm)
}

func (t *T) EndsItsHeartbeat() int {
	done := make(chan struct{})
	finish := func() int { close(done); return t.n }
	go func() {
		select {
		case <-time.After(time.Second):
		case <-done:
		}
	}()
	return finish()
}

type pulse struct{ done chan struct{} }

func (p *pulse) end() error { close(p.done); return nil }

func (t *T) EndsItByMethodValue() error {
	p := &pulse{done: make(chan struct{})}
	end := p.end
	go func() {
		select {
		case <-time.After(time.Second):
		case <-p.done:
		}
	}()
	return end()
}

func (t *T) WaitsForCallback() {
	done := make(chan struct{})
	time.AfterFunc(time.Second, func() { close(done) })
	<-done
}

func (t *T) HasATimeout() {
	reply := make(chan int)
	t.jobs <- reply
	select {
	case t.n = <-reply:
	case <-time.After(time.Second):
	}
}

func (t *T) Retries() {
	timer := time.NewTimer(time.Second)
	for i := 0; i < 3; i++ {
		<-timer.C
		timer.Reset(time.Second)
	}
}

func (t *T) WaitsForGoroutines() {
	var group sync.WaitGroup
	group.Go(func() { time.Sleep(time.Second) })
	group.Wait()
}

func (t *T) allJobs(yield func(chan int) bool) {
	for job := range t.jobs {
		if !yield(job) {
			return
		}
	}
}

func (t *T) StartsAnIteratingWorker() {
	go func() {
		for reply := range iter.Seq[chan int](t.allJobs) {
			time.Sleep(time.Millisecond)
			reply <- 1
		}
	}()
}

func (t *T) StartsAPlainIterator() {
	go func() {
		for reply := range t.allJobs {
			time.Sleep(time.Millisecond)
			reply <- 1
		}
	}()
}

func paced(next func(*T) chan int, t *T) {
	for {
		reply := next(t)
		time.Sleep(time.Millisecond)
		reply <- 1
	}
}

func pacedAny[F ~func() chan int](next F) {
	for {
		reply := next()
		time.Sleep(time.Millisecond)
		reply <- 1
	}
}

func (t *T) StartsPacedWorkers() {
	go paced(func(t *T) chan int { return <-t.jobs }, t)
	go pacedAny(func() chan int { return <-t.jobs })
}

func (t *T) WaitsByMethodValue() {
	var group sync.WaitGroup
	group.Go(func() { time.Sleep(time.Second) })
	wait := group.Wait
	wait()
}

func (t *T) CancelsItsHeartbeat() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}()
}

func (t *T) Notifies() {
	go func() {
		select {
		case t.jobs <- nil:
		case <-time.After(time.Second):
		}
	}()
}

//lockstep:ignore
func (t *T) NotOffered() { time.AfterFunc(time.Hour, t.tick) }

//lockstep:accept timer: (*T).Accepted // only its tests need it
func (t *T) Accepted() { time.AfterFunc(time.Hour, t.tick) }

// These are not.

func (t *T) Expires() {
	time.AfterFunc(time.Second, func() { t.timer.Stop() }) // outlives
}

func (t *T) Renews(key string) {
	if old := t.timers[key]; old != nil {
		old.Stop()
	}
	t.timers[key] = time.AfterFunc(time.Second, t.tick) // outlives
}

func (t *T) Resets() {
	t.disarm()
	t.timer.Reset(time.Second) // outlives
}

func (t *T) StopsAnother() {
	guard := time.AfterFunc(time.Hour, t.tick)
	defer guard.Stop()
	t.timer = time.AfterFunc(time.Second, t.tick) // outlives
}

func (p *pulse) Stop() { p.done = nil }

func (t *T) StopsSomethingElse() {
	t.timer = time.AfterFunc(time.Second, t.tick) // outlives
	t.pulse.Stop()
}

func every[F ~func()](work F) {
	for range time.Tick(time.Minute) { // outlives
		work()
	}
}

func (t *T) WorksPeriodically() { go every[func()](t.work) }

func hourly(work func(int)) {
	for range time.Tick(time.Hour) { // outlives
		work(1)
	}
}

func (t *T) DrainsPeriodically() { go hourly(func(n int) { (<-t.jobs) <- n }) }

func (t *T) StartsWorkAndTicks() {
	go func() {
		new(sync.WaitGroup).Go(t.work)
		time.Sleep(time.Minute) // outlives
	}()
}

func (t *T) ReadsItsClock() time.Time {
	t.now = func() time.Time { return time.Now() }
	go func() {
		for range time.Tick(time.Minute) { // outlives
			t.tick()
		}
	}()
	return t.now()
}

func (t *T) SleepsElsewhere() {
	t.once.Do(func() {
		go func() {
			time.Sleep(time.Minute) // outlives
			t.tick()
		}()
	})
}
