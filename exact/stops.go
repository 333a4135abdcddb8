//go:build linux && amd64

package exact

import (
	"errors"
	"slices"
	"syscall"
)

// What threads are traced with, and the stops that come of it.
const (
	callsMarked, followForks, followVforks, followThreads = 0x01, 0x02, 0x04, 0x08
	tellPrograms, tellVforkDone, tellCalls, killAtEnd     = 0x10, 0x20, 0x80, 0x100000
	traced                                                = callsMarked | followForks | followVforks | followThreads | tellPrograms |
		tellVforkDone | tellCalls | killAtEnd

	forked, vforked, cloned, begun, vforkDone, asks = 1, 2, 3, 4, 5, 7
	callEnds                                        = int(syscall.SIGTRAP) | 0x80
)

// stopped is for the holder's next stop.
func (b *baton) stopped(t *thread, status int) {
	event, signal := status>>8, status&0xff
	b.stepped = false
	switch {
	case event == asks:
		_ = syscall.PtraceGetRegs(t.id, &t.regs)
		if b.stepped = b.overhear(t); b.stepped {
			return
		}
		b.calls++
		b.clock.pass(callTakes)
		b.clock.called()
		switch {
		case t == t.of.monitor.thread: // it looks after the others
		case t.call() == syscall.SYS_SCHED_YIELD && t.argument(0) == tick:
			b.reads(t)
		default:
			b.spins.forget()
		}
		if again := t.again; again != nil {
			t.again = nil
			again()
		} else {
			b.journal.call(b, t)
			b.layAgain(t)
			if !b.shake(t) {
				b.decide(t)
			}
		}
	case signal == callEnds:
		_ = syscall.PtraceGetRegs(t.id, &t.regs)
		b.journal.event(b, t, "result", int(t.regs.Rax))
		after := t.after
		t.toEnd, t.after = false, nil
		if after != nil {
			after()
		}
	case event == forked, event == vforked, event == cloned:
		b.bear(t, event)
	case event == begun:
		t.toEnd, t.after = true, func() { b.begin(t) }
	case event != 0:
	case signal == int(syscall.SIGTRAP) && (b.readsTime(t) || b.entered(t) || b.snared(t)):
	case signal == int(syscall.SIGSTOP) && t.kicked.Swap(false):
		b.interrupted(t)
	default:
		b.journal.event(b, t, "signal", signal)
		t.signal = signal
		if signal == summons {
			b.summoned = without(b.summoned, t)
		}
		b.clock.pass(signalTakes)
		if t.of == b.root && signal < len(b.delivered) {
			b.delivered[signal].Add(1)
		}
	}
}

// bear is for a new thread or process. It stops at once, before it does anything.
func (b *baton) bear(t *thread, event int) {
	id, err := syscall.PtraceGetEventMsg(t.id)
	if err != nil {
		return
	}
	if _, _, err := stopped(oneThread, int(id), 0); err != nil {
		return // killed
	}
	_ = syscall.PtraceGetRegs(t.id, &t.regs)
	flags, cleared := b.cloneFlags(t)
	b.threads++
	n := &thread{id: int(id), of: t.of, number: b.threads}
	const sameProcess, clears = 0x10000, 0x200000 // CLONE_THREAD, CLONE_CHILD_CLEARTID
	if flags&clears != 0 {
		n.cleared = cleared
	}
	if event == cloned && flags&sameProcess != 0 {
		t.of.add(n)
		t.of.monitor.find(n)
		b.ready = append(b.ready, n)
		return
	}
	n.of = &process{id: n.id, threads: []*thread{n}, mapped: t.of.mapped, entrance: t.of.entrance, snares: snares{at: t.of.snares.at}}
	b.processes = append(b.processes, n.of)
	if b.curious {
		b.doubts.add(doubtOfNumbers)
	}
	if event != vforked {
		b.ready = append(b.ready, n)
		return
	}
	n.of.parent = t
	t.resume() // the system lets it stand until the new process has begun another program
	b.holder = nil
	b.ready = slices.Insert(b.ready, 0, n)
}

// cloneFlags is what a thread that makes another one asked for.
func (b *baton) cloneFlags(t *thread) (flags, cleared uint64) {
	if t.call() == sysClone3 {
		flags, _ = b.word(t, t.argument(0), 8)
		cleared, _ = b.word(t, t.argument(0)+16, 8)
		return flags, cleared
	}
	if t.call() == syscall.SYS_CLONE {
		return t.argument(0), t.argument(3)
	}
	return 0, 0
}

// release lets the thread go on that waited until p had begun a program or ended.
func (b *baton) release(p *process) {
	t := p.parent
	if t == nil {
		return
	}
	p.parent = nil
	if _, _, err := stopped(oneThread, t.id, 0); err == nil {
		b.ready = append(b.ready, t)
	}
}

// ended is for a thread that is no more, alone or with its whole process.
func (b *baton) ended(t *thread) {
	p := t.of
	if t.exits && len(p.threads) > 1 {
		p.remove(t)
		b.forget(t)
		if t.id != p.id {
			reap(t.id)
		}
		if t.cleared != 0 {
			b.wake(p, t.cleared, 1<<30, ^uint32(0))
		}
		return
	}
	for _, x := range p.threads {
		b.forget(x)
		if x.id != p.id {
			reap(x.id)
		}
	}
	b.processes = slices.DeleteFunc(b.processes, func(x *process) bool { return x == p })
	if p == b.root {
		b.over = true // who started it waits for it
		return
	}
	reap(p.id)
	b.release(p)
	b.expect()
}

func (b *baton) forget(t *thread) {
	if t.held {
		b.bookDelays()
	}
	b.ready, b.waiting, b.away = without(b.ready, t), without(b.waiting, t), without(b.away, t)
	b.summoned = without(b.summoned, t)
	if b.holder == t {
		b.holder = nil
	}
}

// reap waits for a thread or process that ends, so that its parent in the program hears of it.
func reap(id int) {
	const all = 0x40000000 // __WALL
	for {
		var s syscall.WaitStatus
		n, err := syscall.Wait4(id, &s, all, nil)
		if err == syscall.EINTR || err == nil && n == id && s.Stopped() {
			continue
		}
		return
	}
}

// begin is for a process that has begun a program.
func (b *baton) begin(t *thread) {
	if err := b.prepare(t.of); err != nil {
		b.doubts.add("a child process has a clock and chance of its own: " + err.Error())
	}
	_ = syscall.PtraceGetRegs(t.id, &t.regs)
	b.release(t.of)
}

// prepare removes what is chance in a program that has not begun.
func (b *baton) prepare(p *process) error {
	b.starts++
	p.goes, p.monitor, p.mapped, p.entrance, p.sought, p.guarded, p.memory = isGo(p.id), monitor{}, 0, nil, false, false, 0
	m, err := newImage(p.id)
	if err != nil {
		return err
	}
	p.start, p.times = m.start, fileTimes{}
	if !readMemory(p.id, m.random, make([]byte, 1)) {
		return errors.Join(errors.New("the system does not permit to read another process' memory (process_vm_readv)"), m.in.done())
	}
	err = m.seed(b.seed + b.starts<<32)
	if err == nil {
		err = m.attach(b.clock)
	}
	if err == nil && b.starts == 1 && b.wantsLight && !b.places {
		b.light, err = m.listenLightly()
	}
	if err == nil && b.starts == 1 && b.light == nil {
		err = m.listen(filter(b.places, b.curious))
	}
	b.laySnares(p)
	return errors.Join(err, m.in.done())
}
