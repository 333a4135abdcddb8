//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// baton lets one thread of the program run at a time. It goes on until it waits for another one; then comes the one that could have run
// for longest. So the order depends on nothing but what the threads do.
type baton struct {
	clock     *clock
	seed      uint64
	root      *process
	processes []*process
	holder    *thread
	ready     []*thread // in the order in which they could go on
	waiting   []*thread // in the order in which they began to
	away      []*thread // in calls that block, until another thread or the world ends them
	summoned  []*thread // have yet to get the signal summons
	moves     uint64    // how often threads went on
	idle      idle
	ports     portNumbers
	places    bool   // the system does not fix addresses
	starts    uint64 // of programs
	over      bool
	threads   int // that were made
	journal   journal
	calls     int64
	doubts    doubts
	stepped   bool                   // the holder has stopped for the watchdog alone
	running   atomic.Pointer[thread] // for the watchdog: who has the baton, nil while it is decided
	turns     atomic.Uint64          // how often that changed
	spins     spinner
	orders    orders
	delivered [65]atomic.Uint32 // signals, by number

	light      *light // nil: the program is traced
	wantsLight bool

	fakePID bool
	curious bool            // calls are overheard
	inARow  int             // how many were since the last call that was heard
	started time.Time       // by the system's clock
	paths   map[string]bool // the names of the program's Unix sockets
	input   string          // where its standard input leads
}

func newBaton(c *clock, o Options) *baton {
	seed := o.Seed
	binary.LittleEndian.PutUint64(c.page[chanceWord-clockPage:], mix(seed+gamma))
	b := &baton{clock: c, seed: seed, ports: newPortNumbers(seed), journal: journal{o.Journal}, wantsLight: o.Light && !o.Orders}
	b.fakePID = o.FakePID
	b.curious, b.started, b.paths = !b.wantsLight, time.Now(), map[string]bool{}
	c.pace = usualPace
	if b.wantsLight {
		c.pace = lightPace
	}
	c.called()
	if o.Orders {
		b.orders = newOrders(o)
	}
	return b
}

// pass lets the threads run until the program has ended.
func (b *baton) pass() {
	for !b.over {
		b.summoned = slices.DeleteFunc(b.summoned, b.rouse)
		if b.holder == nil {
			b.next()
			continue
		}
		t := b.holder
		status, ended, blocked := b.run(t)
		switch {
		case ended:
			b.ended(t)
		case blocked:
			b.leave(t)
		default:
			b.stopped(t, status)
		}
		if len(b.away) > 0 && !b.over {
			b.settle()
		}
		if status == int(syscall.SIGSTOP) && b.stepped && t == b.holder {
			continue // the watchdog comes in real time, so its stop must end neither a wait nor a slice
		}
		b.overdue()
		if t == b.holder && b.clock.now() >= t.since+uint64(slice) && t.idles() {
			b.timeOver(t)
		}
	}
	for _, p := range b.processes {
		if p != b.root {
			_ = syscall.Kill(p.id, syscall.SIGKILL)
		}
	}
}

// next gives the baton to the first thread that can go on.
func (b *baton) next() {
	if len(b.ready) == 0 {
		b.expire()
		return
	}
	i := b.orders.draw(b.ready)
	t := b.ready[i]
	b.ready = slices.Delete(b.ready, i, i+1)
	b.holder, t.since, b.stepped = t, b.clock.now(), false
	if first := t.first; first != nil {
		t.first = nil
		first()
	}
}

// yield takes the baton from its holder, which can go on at any time.
func (b *baton) yield() {
	b.ready = append(b.ready, b.holder)
	b.holder = nil
}

// wait takes the baton from its holder until another thread or the clock ends its wait.
func (b *baton) wait(until uint64) {
	t := b.holder
	t.until = until
	b.waiting = append(b.waiting, t)
	b.holder = nil
}

// woken is for a thread whose wait is over.
func (b *baton) woken(t *thread) {
	b.waiting = without(b.waiting, t)
	t.until, t.futex, t.polls = 0, 0, false
	b.ready = append(b.ready, t)
	if m := &t.of.monitor; m.thread == t {
		m.dozes = false // or it could get in line twice
	}
}

func without(from []*thread, t *thread) []*thread {
	return slices.DeleteFunc(from, func(x *thread) bool { return x == t })
}

// overdue ends the waits whose time has come while others were busy.
func (b *baton) overdue() {
	for {
		t := b.first()
		if t == nil || t.until > b.clock.now() {
			return
		}
		b.expired(t)
	}
}

// setAlarm has the holder tell us, when it reads the clock, that others may have to go on.
func (b *baton) setAlarm(t *thread) {
	const short = 20_000 // for threads that could go on at once
	at := t.since + uint64(slice)
	if len(b.ready) > 0 {
		at = b.clock.now() + short
	}
	if first := b.first(); first != nil {
		at = min(at, first.until)
	}
	b.clock.alarm(b.orders.sooner(b.clock.now(), at))
}

// first is the waiting thread whose time comes first.
func (b *baton) first() *thread {
	var first *thread
	for _, t := range b.waiting {
		if t.until != 0 && (first == nil || t.until < first.until) {
			first = t
		}
	}
	return first
}

// expired ends the wait of a thread by the clock.
func (b *baton) expired(t *thread) {
	if t.held {
		b.bookDelays()
		t.held = false // it has no call to be answered
	} else if t.futex != 0 {
		t.fail(syscall.ETIMEDOUT)
	} else {
		t.answer(0)
	}
	b.woken(t)
}

// expire is for when no thread can go on: then time passes at once.
func (b *baton) expire() {
	if b.settle() {
		return
	}
	for _, t := range b.waiting {
		if t.polls && t.seen != b.moves {
			b.ask(t)
			return
		}
	}
	if b.endBriefHold() {
		return
	}
	t := b.first()
	if t == nil || b.idle.outside || slices.ContainsFunc(b.away, b.readsInput) {
		b.rest(t)
		return
	}
	b.clock.reach(t.until)
	b.expired(t)
}
