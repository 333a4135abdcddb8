package faultpool

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math/bits"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

const (
	// sampleSize limits the points that a group keeps.
	sampleSize = 8
	// endingsPerPoint is about the number of endings that vary gives.
	endingsPerPoint = 4
	// maxCutTries limits the tries of a group of cuts, so that a long search returns their time to the other faults.
	maxCutTries = 16
	// exactOrdinals is the last ordinal with a group of its own. Later changes are mostly those of a loop.
	exactOrdinals = 16
)

// faultType is a sort of fault: a check.Call for a kill, or one of these.
type faultType string

const (
	secondKill   faultType = "second kill"
	failingWrite faultType = "failing write"
	// cuttingKill and shortWrite end a write at a page's end.
	cuttingKill faultType = "cutting kill"
	shortWrite  faultType = "short write"
)

// rotation has the order of the turns. Most groups are those of a store that opens or closes, so that entries would
// get few kills without it.
var rotation = func() []faultType {
	const apply, install = faultType(check.InApply), faultType(check.InInstall)
	return []faultType{
		apply, install, apply, faultType(check.InStart), apply, failingWrite, faultType(check.InSnapshot),
		apply, install, apply, faultType(check.InRestart), apply, install, secondKill,
	}
}()

// family has the changes of one sort in calls of one sort.
type family struct {
	faultType faultType
	in        check.Call
	kind      string
	verb      sandbox.Verb
}

type groupKey struct {
	family
	ordinal int
}

// group has points that are likely to have the same outcome.
type group struct {
	groupKey
	// sample is a random one of the points, which seen counts. The PageEnd of each is the last of its write.
	sample      []Trial
	seen, tries int
	// tieBreak orders the groups that are otherwise equal, and selects the first ending.
	tieBreak int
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
	// isListed has all offered goals. It is true for those of a log that NextLog has returned.
	isListed map[int]bool

	groups []*group
	byKey  map[groupKey]*group
	tries  map[family]int
	// turns has the next one of Next first, and cutTurns that of NextCut.
	turns, cutTurns []faultType
	// changesFiles is set once any call has had a change, and storesState once one other than a start has.
	changesFiles, storesState bool
}

// New returns an empty pool.
func New(seed uint64) *Pool {
	return &Pool{seed: seed, isListed: map[int]bool{}, byKey: map[groupKey]*group{},
		tries: map[family]int{}, turns: slices.Clone(rotation), cutTurns: []faultType{cuttingKill, shortWrite}}
}

// Prefer gives the next turns to the faults that are like f.
func (p *Pool) Prefer(f check.Fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.turns = append(slices.Repeat([]faultType{typeOf(f)}, len(p.turns)), p.turns...)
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
	fails := func(t faultType) bool { return t == failingWrite || t == shortWrite }
	p.turns = slices.DeleteFunc(p.turns, fails)
	p.cutTurns = slices.DeleteFunc(p.cutTurns, fails)
}

func typeOf(f check.Fault) faultType {
	switch {
	case f.PageEnd > 0 && f.FailsWrite:
		return shortWrite
	case f.PageEnd > 0:
		return cuttingKill
	case f.FailsWrite:
		return failingWrite
	case f.Again != session.Point{}:
		return secondKill
	}
	return faultType(f.In)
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
		if failing := t; t.At.Verb == sandbox.Write && t.mayFailWrite() {
			failing.FailsWrite = true
			p.add(failing, t.At)
		}
	}
}

// AddCuts enters the writes of the call that t interrupts that cross the end of a page.
func (p *Pool) AddCuts(t Trial, writes []session.LongWrite) {
	if t.In == check.InStart { // see vary
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	for _, w := range writes {
		t.At, t.FailsWrite, t.PageEnd = w.At, false, w.OnKill
		p.add(t, t.At)
		if w.OnFullDisk > 0 && t.mayFailWrite() {
			t.FailsWrite, t.PageEnd = true, w.OnFullDisk
			p.add(t, t.At)
		}
	}
}

// AddRecovery enters the changes with which a machine has recovered from the kill of t.
func (p *Pool) AddRecovery(t Trial, points []session.Point) {
	if t.PageEnd > 0 { // they would displace the points of other recoveries
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t.Again = range points {
		p.add(t, t.Again)
	}
}

func (p *Pool) add(t Trial, at session.Point) {
	key := groupKey{faultType: typeOf(t.Fault), verb: at.Verb, ordinal: at.Nth}
	if key.faultType != secondKill {
		key.in, key.kind = t.In, t.kind()
	}
	if at.Nth > exactOrdinals {
		key.ordinal = exactOrdinals + bits.Len(uint(at.Nth*at.Nth)) // two groups for each doubling
	}

	g := p.byKey[key]
	if g == nil {
		random := rand.New(rand.NewPCG(p.seed, uint64(crc32.ChecksumIEEE(fmt.Append(nil, key)))))
		g = &group{groupKey: key, random: random, tieBreak: random.IntN(1 << 30)}
		if key.faultType == secondKill { // the repairs come first, and first kills have covered the entries after them
			g.tieBreak = key.ordinal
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

// isWorthTrying reports whether a further try of a group can show anything new.
func (p *Pool) isWorthTrying(g *group) bool {
	limit := endingsPerPoint * g.seen
	switch {
	case !p.storesState, g.in == check.InStart && g.ordinal <= exactOrdinals: // each log makes the same changes
		limit = endingsPerPoint
	case g.in == check.InSnapshot && g.verb == "": // most snapshots change no file
		limit = min(limit, 2*endingsPerPoint)
	case g.faultType == cuttingKill, g.faultType == shortWrite:
		limit = min(limit, maxCutTries)
	}
	return p.changesFiles && g.tries < limit
}

// HasWork reports whether a log is worth listing, or Next would return a trial.
func (p *Pool) HasWork() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	isDue := func(g *group) bool { return p.isWorthTrying(g) && slices.Contains(p.turns, g.faultType) }
	return len(p.waiting) > 0 || p.newest != nil && p.storesState || slices.ContainsFunc(p.groups, isDue)
}

// Next returns a trial from the least tried group of the next turn, unless none is left.
func (p *Pool) Next() (t Trial, ok bool) { return p.next(&p.turns) }

// NextCut is like Next, for the trials of AddCuts. Next returns those only after Prefer.
func (p *Pool) NextCut() (t Trial, ok bool) { return p.next(&p.cutTurns) }

func (p *Pool) next(turns *[]faultType) (t Trial, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for range *turns {
		now := (*turns)[0]
		*turns = append((*turns)[1:], now)
		open := slices.DeleteFunc(slices.Clone(p.groups), func(g *group) bool { return g.faultType != now || !p.isWorthTrying(g) })
		if len(open) == 0 {
			continue
		}

		// One rename matters as much as the many writes before it.
		g := slices.MinFunc(open, func(a, b *group) int {
			return cmp.Or(a.tries-b.tries, p.tries[a.family]-p.tries[b.family], a.tieBreak-b.tieBreak)
		})
		t = g.sample[g.random.IntN(len(g.sample))]
		if now != secondKill { // its points belong to one way of recovering
			t = g.complete(t)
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
		if p.changesFiles && g.faultType == faultType(g.in) {
			tried += min(1, g.tries)
			all++
		}
	}
	return tried, all
}
