//go:build linux

package guest

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// slowJob needs many turns of the scheduler, so that a preemption by the host's runtime cannot finish it.
type slowJob struct{ done atomic.Bool }

func (j *slowJob) run() {
	for range 50 {
		runtime.Gosched()
	}
	j.done.Store(true)
}

func TestUpdateRunsItsGoroutines(t *testing.T) {
	r := newReplica(t)
	var job slowJob
	r.install(method(func() { go job.run() }, ""))

	r.expect(r.update(0, ""), "()")
	if !job.done.Load() {
		t.Error("the goroutine is left for a later message")
	}
}

func TestUpdateEndsDespiteABusyGoroutine(t *testing.T) {
	r := newReplica(t)
	var stop atomic.Bool
	defer stop.Store(true)
	r.install(method(func() {
		go func() {
			for !stop.Load() {
				runtime.Gosched()
			}
		}()
	}, ""))

	r.expect(r.update(0, ""), "()")
}

func TestEachMessageMayWaitForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t)
		r.install(method(func() { time.Sleep(59 * time.Second) }, ""))

		r.expect(r.update(0, ""), "()")
		r.expect(r.query(0, ""), "()")
		if watchdog.Stop() {
			t.Error("the watchdog runs between messages")
		}
	})
}

func TestBlockedMessageTraps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t)
		Modules = []string{"/example.com/shop"}
		delivery := make(chan struct{})
		defer close(delivery)
		r.install(method(func() { awaitDelivery(delivery) }, ""))

		r.expect(r.query(0, ""), "trap: blocked: it would wait for ever, or for over a minute, at shop.go:30 in "+
			"guest.awaitDelivery: no other message runs until this one ends. To wait for a change, let the client "+
			"watch a query")
	})
}

func TestMethodLeavesAGrownStack(t *testing.T) {
	r := newReplica(t)
	r.install(method(func() bool { return strings.Contains(string(debug.Stack()), "guest.Query(") }, "bool"))

	r.runtime.stack = maxReusedStack
	r.expect(r.query(0, ""), "(true)")
	r.runtime.stack = 2 * maxReusedStack
	r.expect(r.query(0, ""), "(false)")
}

func TestPanicNamesEachOfTheUsersLinesOnce(t *testing.T) {
	r := newReplica(t)
	Modules = []string{"/example.com/shop"}
	r.install(method(func() { new(shelf).take(3) }, ""))

	r.expect(r.update(0, ""),
		"trap: panic: empty, at shop.go:15 in guest.(*shelf).take, at shop.go:12 in guest.(*shelf).take")
}

func TestIsUsers(t *testing.T) {
	newReplica(t)
	Modules = []string{"example.com/shop", "example.com/shopping", "example.com/lib"}
	for place, want := range map[string]bool{
		"example.com/shop/shop.go:1":                    true,
		"example.com/shopping/cart.go:1":                true,
		"example.com/lib@v1.2.0/lib.go:1":               true,
		"example.com/library/lib.go:1":                  false,
		"example.com/shop/lockstep_main/guest/run.go:1": false,
		"example.com/shop/lockstep_main_fsm.go:1":       false,
		"runtime/panic.go:1":                            false,
	} {
		if got := isUsers(place); got != want {
			t.Errorf("isUsers(%s) = %t", place, got)
		}
	}
}

func TestFrameFunction(t *testing.T) {
	for line, want := range map[string]string{
		"example.com/shop.(*Shop).Buy(0x1, {0x2, 0x3})":          "shop.(*Shop).Buy",
		"example.com/shop.sum[...](...)":                         "shop.sum[...]",
		"created by example.com/shop.(*Shop).Buy in goroutine 1": "shop.(*Shop).Buy",
	} {
		if got := frameFunction(fmt.Sprintln(line)); got != want {
			t.Errorf("frameFunction(%s) = %s, want %s", line, got, want)
		}
	}
}

// The directives below give the rest of this file the places of a user's module.

type shelf struct{}

//line /example.com/shop/shop.go:10
func (s *shelf) take(n int) {
	if n > 0 {
		s.take(n - 1)
		return
	}
	panic("empty")
}

//line /example.com/shop/shop.go:29
func awaitDelivery(delivery chan struct{}) {
	<-delivery
	runtime.Goexit() // its message has trapped
}
