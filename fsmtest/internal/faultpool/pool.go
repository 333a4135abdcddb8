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

// A point is a moment at which a kill or a failing write can be injected, such as "before the third write of this call
// of Apply". A machine has far more points than a search can try. So a Pool groups the points that are alike, and
// always chooses from the group with the fewest tries.

const (
	// sampleSize limits the points that a group keeps.
	sampleSize = 8
	// endingsPerPoint is about the number of different trials that group.complete makes of one point.
	endingsPerPoint = 4
	// maxCutTries limits the tries of a group of cut writes, so that a long search spends its time on the other faults.
	maxCutTries = 16
	// exactOrdinals is the number of a call's first changes that get a group each. Later changes mostly come from a
	// loop, and share groups.
	exactOrdinals = 16
)

// faultType is a type of fault. For a plain kill it is the check.Call that is killed, and otherwise one of these
// constants.
type faultType string

const (
	// secondKill is a kill during the recovery from a first kill.
	secondKill faultType = "second kill"
	// failingWrite is a write that fails with ENOSPC.
	failingWrite faultType = "failing write"
	// cuttingKill is a kill that lets a write store its data up to the end of a page.
	cuttingKill faultType = "cutting kill"
	// shortWrite is a full disk that does the same.
	shortWrite faultType = "short write"
)

// rotation is the order in which the types of fault take turns. Most groups belong to a store that opens or closes, so
// without fixed turns few kills would hit Apply.
var rotation = func() []faultType {
	const apply, install = faultType(check.InApply), faultType(check.InInstall)
	return []faultType{
		apply, install, apply, faultType(check.InStart), apply, failingWrite, faultType(check.InSnapshot),
		apply, install, apply, faultType(check.InRestart), apply, install, secondKill,
	}
}()

// family identifies the groups that differ only in their ordinal, such as all kills before a write in Apply of a "set"
// command.
type family struct {
	faultType faultType
	// in is the call that the fault interrupts.
	in check.Call
	// kind is the result of Trial.kind.
	kind string
	// verb is the type of the change, such as a write or a rename. It is "" for the end of the call.
	verb sandbox.Verb
}

// groupKey identifies a group. Its printed values seed the group's random numbers.
type groupKey struct {
	family
	// ordinal counts the call's changes with this verb, from 1. Above exactOrdinals, it stands for a range of changes.
	ordinal int
}

// group has points that are likely to have the same outcome.
type group struct {
	groupKey
	// sample is a random sample of the group's points. The PageEnd of each trial is the last at which its write can be
	// cut.
	sample []Trial
	// seen counts the points that were added to the group.
	seen int
	// tries counts the trials that the group has supplied.
	tries int
	// tieBreak orders groups with equal numbers of tries. Its parity selects the ending of the group's first trial.
	tieBreak int
	// random belongs to this group alone, so that a stray change by a store's goroutine does not alter the trials of
	// other groups.
	random *rand.Rand
}

// Pool holds the points of a search, and chooses the next fault to inject. It is safe for concurrent use.
type Pool struct {
	seed uint64
	mu   sync.Mutex

	// hasLogs is set once Offer has been called.
	hasLogs bool
	// waiting has the offered logs that reach a goal which no listed log reaches.
	waiting []*Log
	// newest is the last offered log that reached no new goal, or nil.
	newest *Log
	// isListed has a key for each goal of an offered log. The value is true once NextLog has returned a log with that
	// goal.
	isListed map[int]bool

	groups []*group
	byKey  map[groupKey]*group
	// tries counts the trials that the groups of each family have supplied.
	tries map[family]int
	// turns is the rotation of Next. Its first element has the next turn.
	turns []faultType
	// cutTurns is the rotation of NextCut.
	cutTurns []faultType
	// changesFiles is set once any call has changed a file.
	changesFiles bool
	// storesState is set once a call other than a start has changed a file, or NoteStoredState has been called.
	storesState bool
}

// New returns an empty pool.
func New(seed uint64) *Pool {
	return &Pool{seed: seed, isListed: map[int]bool{}, byKey: map[groupKey]*group{},
		tries: map[family]int{}, turns: slices.Clone(rotation), cutTurns: []faultType{cuttingKill, shortWrite}}
}

// Prefer gives the next turns to faults of the same type as f.
func (p *Pool) Prefer(f check.Fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.turns = append(slices.Repeat([]faultType{typeOf(f)}, len(p.turns)), p.turns...)
}

// NoteStoredState records that the machine has data after a clean restart. No listed call need show that, since a
// machine may write its files only as it closes.
func (p *Pool) NoteStoredState() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.changesFiles, p.storesState = true, true
}

// EndFailingWrites removes failing writes from the rotations, so that kills get their turns.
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
	case f.SecondKill != session.Point{}:
		return secondKill
	}
	return faultType(f.In)
}

// Add adds the points of the call that t interrupts, and a point at the end of that call.
func (p *Pool) Add(t Trial, points []session.Point) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(points) > 0 {
		p.changesFiles = true
		p.storesState = p.storesState || (t.In != check.InStart && t.In != check.InRestart)
	}

	// A kill before a call's first change leaves the same files as a kill after the previous call, so that point is
	// dropped. It stays in a snapshot, whose sink may have been closed by then, and before a commit, since a mapped
	// file may have been written. It also stays before a write, which can be torn or fail.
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

// AddCuts adds the points at which a write can be cut. writes has the writes that cross the end of a page, in the call
// that t interrupts.
func (p *Pool) AddCuts(t Trial, writes []session.LongWrite) {
	if t.In == check.InStart { // bbolt does not survive a torn first write, which no user can change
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

// AddRecovery adds points for a second kill: the changes with which a machine has recovered from the kill of t.
func (p *Pool) AddRecovery(t Trial, points []session.Point) {
	if t.PageEnd > 0 { // the recoveries from cuts would displace the points of other recoveries
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t.SecondKill = range points {
		p.add(t, t.SecondKill)
	}
}

// add adds the trial t for the point at to its group, and creates the group if it is new.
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

		// Early points come first. A recovery begins with its repairs, and first kills have already covered the entries
		// that it applies afterwards.
		if key.faultType == secondKill {
			g.tieBreak = key.ordinal
		}
		p.byKey[key] = g
		p.groups = append(p.groups, g)
	}

	// This is reservoir sampling, with a lower limit on the probability so that the points of later logs still get in.
	g.seen++
	if len(g.sample) < sampleSize {
		g.sample = append(g.sample, t)
	} else if i := g.random.IntN(min(g.seen, 4*sampleSize)); i < sampleSize {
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
	return len(p.waiting) > 0 || (p.newest != nil && p.storesState) || slices.ContainsFunc(p.groups, isDue)
}

// Next returns a trial from the least tried group of the type of fault that has the next turn. ok is false if no group
// is worth trying.
func (p *Pool) Next() (t Trial, ok bool) { return p.next(&p.turns) }

// NextCut is like Next, for the cut writes that AddCuts has added. Next returns a cut only after Prefer has asked for
// one.
func (p *Pool) NextCut() (t Trial, ok bool) { return p.next(&p.cutTurns) }

func (p *Pool) next(turns *[]faultType) (t Trial, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for range *turns {
		now := (*turns)[0]
		*turns = append((*turns)[1:], now)
		isIneligible := func(g *group) bool { return g.faultType != now || !p.isWorthTrying(g) }
		open := slices.DeleteFunc(slices.Clone(p.groups), isIneligible)
		if len(open) == 0 {
			continue
		}

		// The tries of the family break ties, since one rename matters as much as the many writes before it.
		g := slices.MinFunc(open, func(a, b *group) int {
			return cmp.Or(a.tries-b.tries, p.tries[a.family]-p.tries[b.family], a.tieBreak-b.tieBreak)
		})
		t = g.sample[g.random.IntN(len(g.sample))]
		if now != secondKill { // a second kill's point exists only in the recovery of this exact trial
			t = g.complete(t)
		}
		g.tries++
		p.tries[g.family]++
		return t, true
	}
	return t, false
}

// Coverage returns the number of groups of plain kills that have been tried, and the number of all such groups.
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
