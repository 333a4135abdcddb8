//go:build linux && amd64

package exact

import (
	"math/rand/v2"
	"syscall"
)

// Many races lie between two lines that make no call, as an Unlock and the next Lock. So the seed lays snares: breakpoints at some lines of
// the program's own code. A snare may hold back the thread that comes to it. The system can do so at any instruction, so a correct program
// stays correct. A snare is lifted after a few hits, and a hot loop then runs at full speed.

const lackOfLines = "interruptions between lines (the table of functions of Go 1.20 to 1.26)"

// snare is the breakpoint at one line.
type snare struct {
	line
	hits int // until it is lifted
}

// snares are those of one process.
type snares struct {
	at      map[uint64]*snare
	lifted  []*snare // these may be laid again
	holding int      // how many threads are held now
}

// snaring is how a seed uses snares.
type snaring struct {
	sparse  int  // one in so many of the lines that synchronise has a snare; 0: none has
	plain   int  // other lines have one so many times less often
	rare    int  // one hit in so many interrupts
	longest int  // doublings of the time for which a thread is held
	unknown bool // the lines of a Go program were not found
}

func newSnaring(dice *rand.Rand) snaring {
	return snaring{sparse: 1 << dice.IntN(4), plain: 2 << dice.IntN(4), rare: 1 + dice.IntN(4), longest: 4 + dice.IntN(longestHold-3)}
}

// laySnares is for a program that has not begun.
func (b *baton) laySnares(p *process) {
	o := &b.orders
	p.snares = snares{}
	if !p.goes || o.snaring.sparse == 0 {
		return
	}
	table := p.functions()
	if table == nil {
		o.snaring.unknown = true
		o.rare = max(o.rare, 2*o.snaring.rare) // calls are all that is left
		return
	}
	p.snares.at = map[uint64]*snare{}
	for l := range p.lines(table) {
		odds := o.snaring.sparse
		if !l.syncs {
			odds *= o.snaring.plain
		}
		if o.dice.IntN(odds) == 0 {
			s := &snare{line: l}
			p.snares.at[l.at] = s
			s.lay(p.id, o.dice)
		}
	}
}

// lay sets the breakpoint for 1 to 16 hits.
func (s *snare) lay(id int, dice *rand.Rand) {
	s.hits = 1 << dice.IntN(5)
	_ = poke(id, s.at, []byte{breakpoint}) // a process that has been killed needs none
}

// layAgain is for a thread that makes a call. Now and then a lifted snare comes back, so that a long run has some until its end. Calls
// during a hold do not count: snares must not feed on the calls that they cause.
func (b *baton) layAgain(t *thread) {
	const calls = 32 // for one snare
	o, lifted := &b.orders, t.of.snares.lifted
	if o.over() || len(lifted) == 0 || t.of.snares.holding > 0 || t == t.of.monitor.thread || o.dice.IntN(calls) != 0 {
		return
	}
	i, last := o.dice.IntN(len(lifted)), len(lifted)-1
	lifted[i].lay(t.id, o.dice)
	lifted[i] = lifted[last]
	t.of.snares.lifted = lifted[:last]
}

// snared is for a thread that has come to a breakpoint. It says whether that was a snare.
func (b *baton) snared(t *thread) bool {
	if t.of.snares.at == nil || syscall.PtraceGetRegs(t.id, &t.regs) != nil {
		return false
	}
	s, o := t.of.snares.at[t.regs.Rip-1], &b.orders
	if s == nil {
		return false
	}
	t.regs.Rip, t.changed = s.at, true
	b.journal.event(b, t, "snare", int(s.at-t.of.start))
	again := t.caught == s
	t.caught = nil
	switch {
	case again || o.over() || o.dice.IntN(o.snaring.rare) != 0:
		b.stepped = b.pastSnare(t, s)
	case o.dice.IntN(4) != 0:
		t.caught = s
		b.catch(t)
	case b.pastSnare(t, s) && b.stride(t, o.dice.IntN(4)): // a race may lie within one line
		b.catch(t)
	}
	return true
}

// pastSnare has the thread make the instruction under a snare. It says whether that was all.
func (b *baton) pastSnare(t *thread, s *snare) bool {
	_ = poke(t.id, s.at, []byte{s.code})
	ok := b.pastBreakpoint(t)
	if s.hits--; s.hits > 0 {
		_ = poke(t.id, s.at, []byte{breakpoint})
	} else if !s.head { // libraries for mocks write a jump there
		t.of.snares.lifted = append(t.of.snares.lifted, s)
	}
	return ok
}

// stride has the thread make so many instructions, or fewer. It says whether that was all.
func (b *baton) stride(t *thread, steps int) bool {
	for ; steps > 0 && t.mayStep(); steps-- {
		if !b.step(t) {
			return false
		}
	}
	return true
}

// catch has others go on first. A held thread keeps its processor, so on the last free one Go's monitor must put the goroutine aside.
func (b *baton) catch(t *thread) {
	o := &b.orders
	if t.of.snares.holding+1 >= o.processors {
		b.disturb(t)
		return
	}
	t.of.snares.holding++
	t.first = func() {
		t.of.snares.holding--
		if o.seek && o.lost != 0 { // its goroutine goes on without passing the scheduler
			o.seek = false
			t.dump()
		}
	}
	b.hold(t, o.snaring.longest)
}
