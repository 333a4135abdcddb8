package faultpool

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math/bits"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

const (
	// sampleSize limits the points that a group keeps.
	sampleSize = 8
	// triesPerPoint is about the number of endings that vary gives.
	triesPerPoint = 4
	// exactOrdinals is the last ordinal with a group of its own. Later changes are mostly those of a loop.
	exactOrdinals = 16
)

// turn is a sort of fault: a check.Call for a kill, or one of these.
type turn string

const secondKill, failingWrite turn = "second kill", "failing write"

// rotation has the order of the turns. Most groups are those of a store that opens or closes, so that entries would
// get few kills without it.
var rotation = func() []turn {
	const apply, install = turn(check.InApply), turn(check.InInstall)
	return []turn{
		apply, install, apply, turn(check.InStart), apply, failingWrite, turn(check.InSnapshot),
		apply, install, apply, turn(check.InRestart), apply, install, secondKill,
	}
}()

// family has the changes of one sort in calls of one sort.
type family struct {
	turn turn
	in   check.Call
	kind string
	verb sandbox.Verb
}

type groupKey struct {
	family
	ordinal int
}

// group has points that are likely to have the same outcome.
type group struct {
	groupKey
	// sample is a random one of the points, which seen counts.
	sample      []Trial
	seen, tries int
	// lot orders the groups that are otherwise equal, and selects the first ending.
	lot int
	// random is the group's own, so that a stray change by a store's goroutine does not alter the others' trials.
	random *rand.Rand
}

// Pool has the points of a search.
type Pool struct {
	seed uint64
	mu   sync.Mutex

	hasLogs bool
	waiting []*Log
	newest  *Log
	// listed has all offered goals. It is true for those of a log that NextLog has returned.
	listed map[int]bool

	groups []*group
	byKey  map[groupKey]*group
	tries  map[family]int
	// turns has the next one first.
	turns []turn
	// changesFiles is set once any call has had a change, and storesState once one other than a start has.
	changesFiles, storesState bool
}

// New returns an empty pool.
func New(seed uint64) *Pool {
	return &Pool{seed: seed, listed: map[int]bool{}, byKey: map[groupKey]*group{},
		tries: map[family]int{}, turns: slices.Clone(rotation)}
}

// Prefer gives the next turns to the faults that are like f.
func (p *Pool) Prefer(f check.Fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.turns = append(slices.Repeat([]turn{turnOf(f)}, len(p.turns)), p.turns...)
}

// NoteStoredState says that the machine has data after a clean restart. It may write that only as it closes.
func (p *Pool) NoteStoredState() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.changesFiles, p.storesState = true, true
}

// EndFailingWrites gives their turns to kills.
func (p *Pool) EndFailingWrites() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.turns = slices.DeleteFunc(p.turns, func(t turn) bool { return t == failingWrite })
}

func turnOf(f check.Fault) turn {
	switch {
	case f.FailsWrite:
		return failingWrite
	case f.Again != session.Point{}:
		return secondKill
	}
	return turn(f.In)
}

// Add enters the changes of the call that t interrupts, and the end of that call.
func (p *Pool) Add(t Trial, points []session.Point) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(points) > 0 {
		p.changesFiles = true
		p.storesState = p.storesState || t.In != check.InStart && t.In != check.InRestart
	}

	// A kill before the first change is like one after the previous call, unless a sink has been closed or a mapping
	// written since. A write may also be torn, or fail.
	beginsWithMetadata := len(points) > 0 && points[0].Verb != sandbox.Write && points[0].Verb != sandbox.Commit
	if beginsWithMetadata && t.In != check.InSnapshot {
		points = points[1:]
	}

	p.add(t, session.Point{})
	for _, t.At = range points {
		p.add(t, t.At)
		if failing := t; t.At.Verb == sandbox.Write && (t.In == check.InApply || t.In == check.InInstall) {
			failing.FailsWrite = true
			p.add(failing, t.At)
		}
	}
}

// AddRecovery enters the changes with which a machine has recovered from the kill of t.
func (p *Pool) AddRecovery(t Trial, points []session.Point) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t.Again = range points {
		p.add(t, t.Again)
	}
}

func (p *Pool) add(t Trial, at session.Point) {
	key := groupKey{family: family{turn: turnOf(t.Fault), verb: at.Verb}, ordinal: at.Nth}
	if key.turn != secondKill {
		key.in, key.kind = t.In, t.kind()
	}
	if at.Nth > exactOrdinals {
		key.ordinal = exactOrdinals + bits.Len(uint(at.Nth*at.Nth)) // two groups for each doubling
	}

	g := p.byKey[key]
	if g == nil {
		random := rand.New(rand.NewPCG(p.seed, uint64(crc32.ChecksumIEEE(fmt.Append(nil, key)))))
		g = &group{groupKey: key, random: random, lot: random.IntN(1 << 30)}
		if key.turn == secondKill { // the repairs come first, and first kills have covered the entries after them
			g.lot = key.ordinal
		}
		p.byKey[key] = g
		p.groups = append(p.groups, g)
	}

	g.seen++
	if len(g.sample) < sampleSize {
		g.sample = append(g.sample, t)
	} else if i := g.random.IntN(min(g.seen, 4*sampleSize)); i < sampleSize { // later logs must still get in
		g.sample[i] = t
	}
}

// isOpen reports whether a further try of a group can show anything new.
func (p *Pool) isOpen(g *group) bool {
	limit := triesPerPoint * g.seen
	switch {
	case !p.storesState, g.in == check.InStart && g.ordinal <= exactOrdinals: // each log makes the same changes
		limit = triesPerPoint
	case g.in == check.InSnapshot && g.verb == "": // most snapshots change no file
		limit = min(limit, 2*triesPerPoint)
	}
	return p.changesFiles && g.tries < limit && slices.Contains(p.turns, g.turn)
}

// HasWork reports whether a log is worth listing, or Next would return a trial.
func (p *Pool) HasWork() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.waiting) > 0 || p.newest != nil && p.storesState || slices.ContainsFunc(p.groups, p.isOpen)
}

// Next returns a trial from the least tried group of the next turn, unless none is left.
func (p *Pool) Next() (t Trial, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for range p.turns {
		now := p.turns[0]
		p.turns = append(p.turns[1:], now)
		open := slices.DeleteFunc(slices.Clone(p.groups), func(g *group) bool { return g.turn != now || !p.isOpen(g) })
		if len(open) == 0 {
			continue
		}

		// One rename matters as much as the many writes before it.
		g := slices.MinFunc(open, func(a, b *group) int {
			return cmp.Or(a.tries-b.tries, p.tries[a.family]-p.tries[b.family], a.lot-b.lot)
		})
		t = g.sample[g.random.IntN(len(g.sample))]
		if now != secondKill { // its points belong to one way of recovering
			t = g.vary(t)
		}
		g.tries++
		p.tries[g.family]++
		return t, true
	}
	return t, false
}

// Coverage returns the number of groups with a first kill, and the number of all that could have one.
func (p *Pool) Coverage() (tried, all int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, g := range p.groups {
		if p.changesFiles && g.turn == turn(g.in) {
			tried += min(1, g.tries)
			all++
		}
	}
	return tried, all
}
