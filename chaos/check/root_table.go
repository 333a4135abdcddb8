package check

import (
	"math/bits"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// This file compares the roots that replicas report, round by round. The checkers, the observer of a cluster
// and the drills all use it.
//
// It uses no network, clock or goroutine. A missing report never counts as agreement: a round is compared only after
// two replicas have reported it.

// ReportedRound holds the root reported for one round, and the replicas that reported it.
type ReportedRound[Note any] struct {
	// Note is arbitrary data that the caller keeps for the round. The table does not interpret it.
	Note Note
	// Root is the first root that was reported, if HasRoot.
	Root    pagetrie.Hash
	HasRoot bool
	// seen is the bit set of the replicas that reported the round, and skipped that of the replicas that skipped it by
	// resuming from a later checkpoint.
	seen, skipped uint64
}

// SeenBy reports whether a replica has reported the round.
func (r ReportedRound[Note]) SeenBy(replica int) bool { return r.seen>>replica&1 != 0 }

// Contradicts reports whether a different root was reported for the round.
func (r ReportedRound[Note]) Contradicts(root pagetrie.Hash) bool { return r.HasRoot && r.Root != root }

// RootTableConfig configures a RootTable.
type RootTableConfig[Note any] struct {
	// Replicas is the number of replicas, at most 64. They are numbered from 0.
	Replicas int
	// From is the last round to leave out of RootCounts. Rounds up to From are still compared.
	From uint64
	// Window is the number of recent rounds that are kept for comparison; 0 means 1<<20.
	Window uint64
	// Forget, if not nil, is called with the note of each reported round when that round is evicted.
	Forget func(Note)
}

// sheetRounds is the number of consecutive rounds that the table allocates together, as a sheet. Sheets are allocated
// on demand, so a report of a round far ahead of all others costs only one sheet.
const sheetRounds = 32

// RootTable holds the reports for a window of recent rounds. It is not safe for concurrent use.
type RootTable[Note any] struct {
	cfg    RootTableConfig[Note]
	sheets map[uint64]*[sheetRounds]ReportedRound[Note]
	newest uint64
	// vouched is the newest round that two replicas have reported.
	vouched uint64
	counts  RootCounts
}

// NewRootTable returns an empty RootTable.
func NewRootTable[Note any](c RootTableConfig[Note]) *RootTable[Note] {
	if c.Window == 0 {
		c.Window = 1 << 20
	}
	return &RootTable[Note]{cfg: c, sheets: map[uint64]*[sheetRounds]ReportedRound[Note]{},
		counts: RootCounts{Witnessed: make([]uint64, c.Replicas+1), Replicas: make([]ReplicaRootCounts, c.Replicas)}}
}

// Newest returns the newest round that was reported or skipped, or 0.
func (l *RootTable[Note]) Newest() uint64 { return l.newest }

// Vouched returns the newest round that at least two replicas have reported, or 0.
func (l *RootTable[Note]) Vouched() uint64 { return l.vouched }

// At returns the reports for a round. Rounds outside the window have none.
func (l *RootTable[Note]) At(round uint64) ReportedRound[Note] {
	if sheet := l.sheets[round/sheetRounds]; sheet != nil && round >= l.oldest() {
		return sheet[round%sheetRounds]
	}
	return ReportedRound[Note]{}
}

// Report records a replica's root after a round. If that contradicts an earlier report, it records nothing and returns
// false.
func (l *RootTable[Note]) Report(replica int, round uint64, root pagetrie.Hash) bool {
	if l.At(round).Contradicts(root) {
		return false
	}
	if r := l.Witness(replica, round); r != nil {
		r.Root, r.HasRoot = root, true
	}
	return true
}

// Witness records that a replica ran a round, without recording or comparing a root. It returns the round's entry, or
// nil if the round is older than the window.
func (l *RootTable[Note]) Witness(replica int, round uint64) *ReportedRound[Note] {
	if round < l.oldest() {
		l.counts.Replicas[replica].Late++
		return nil
	}
	r, bit := l.open(round), uint64(1)<<replica
	if r.SeenBy(replica) {
		l.counts.Replicas[replica].Repeated++
		return r
	}
	if r.seen != 0 {
		l.vouched = max(l.vouched, round)
	}
	l.book(round, r, r.seen|bit, r.skipped&^bit)
	return r
}

// Skip records that a replica resumed from a checkpoint and will not report the rounds first to last. Rounds that it
// already reported are unaffected.
func (l *RootTable[Note]) Skip(replica int, first, last uint64) {
	l.advance(last)
	for round := last; round >= max(first, l.oldest(), 1); round-- {
		if r := l.open(round); !r.SeenBy(replica) {
			l.book(round, r, r.seen, r.skipped|1<<replica)
		}
	}
}

// RollBack forgets the rounds after last, whose numbers a restored cluster uses again. They no longer count.
func (l *RootTable[Note]) RollBack(last uint64) {
	oldest := l.oldest()
	for ; l.newest > last; l.newest-- {
		sheet := l.sheets[l.newest/sheetRounds]
		var r ReportedRound[Note]
		if sheet != nil {
			r, sheet[l.newest%sheetRounds] = sheet[l.newest%sheetRounds], r
		}
		if l.newest > l.cfg.From && l.newest >= oldest {
			l.counts.add(r.seen, r.skipped, -1)
		}
		if r.seen != 0 && l.cfg.Forget != nil {
			l.cfg.Forget(r.Note)
		}
	}
	for l.vouched = min(l.vouched, last); l.vouched > 0 && bits.OnesCount64(l.At(l.vouched).seen) < 2; {
		l.vouched--
	}
}

// book sets which replicas reported and skipped a round, and updates the counts.
func (l *RootTable[Note]) book(round uint64, r *ReportedRound[Note], seen, skipped uint64) {
	if round > l.cfg.From {
		l.counts.add(r.seen, r.skipped, -1)
		l.counts.add(seen, skipped, +1)
	}
	r.seen, r.skipped = seen, skipped
}

// oldest returns the first round of the window.
func (l *RootTable[Note]) oldest() uint64 { return l.newest - min(l.newest, l.cfg.Window-1) }

// open returns the entry for a round within the window, allocating it if needed.
func (l *RootTable[Note]) open(round uint64) *ReportedRound[Note] {
	l.advance(round)
	sheet := l.sheets[round/sheetRounds]
	if sheet == nil {
		sheet = new([sheetRounds]ReportedRound[Note])
		l.sheets[round/sheetRounds] = sheet
	}
	return &sheet[round%sheetRounds]
}

// advance moves the window forward to include a round. Rounds that leave the window remain in the counts.
func (l *RootTable[Note]) advance(round uint64) {
	if round <= l.newest {
		return
	}
	added := round - min(round, max(l.newest, l.cfg.From))
	l.counts.Rounds += added
	l.counts.Witnessed[0] += added
	first, last := l.oldest()/sheetRounds, l.newest/sheetRounds
	l.newest = round
	for n := first; n <= last && n < l.oldest()/sheetRounds; n++ {
		l.forget(n)
	}
}

func (l *RootTable[Note]) forget(number uint64) {
	if sheet := l.sheets[number]; sheet != nil && l.cfg.Forget != nil {
		for i := range sheet {
			if sheet[i].seen != 0 {
				l.cfg.Forget(sheet[i].Note)
			}
		}
	}
	delete(l.sheets, number)
}
