package stepcheck

import (
	"fmt"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// observer checks one rule. observe receives every step of every replica, on that replica's goroutine.
type observer interface {
	observe(r Replica, step Step)
}

// registry lists the observers in the order in which they see each step.
var registry = []func(*Suite) observer{
	startDurability,
	startVotes,
	startRejoining,
	startAdmission,
	startReads,
	startDivergence,
}

// Config configures a Suite.
type Config struct {
	// Replicas is the number of replicas, which all begin as voters.
	Replicas int
	// Record adds an event to the run's history.
	Record func(history.Event)
	// SkipSyncs and SkipRules turn off the comparisons for the checkers "durability" and "protocol".
	SkipSyncs, SkipRules bool
}

// Suite runs all observers on one run. It is safe for concurrent use.
type Suite struct {
	observers    []observer
	syncs, rules tally
	// synced has an element for each replica, in order.
	synced []*syncedData
}

// New returns a Suite that has seen no steps.
func New(c Config) *Suite {
	s := &Suite{
		syncs: tally{kind: history.SyncChecked, skip: c.SkipSyncs, record: c.Record},
		rules: tally{kind: history.RuleChecked, skip: c.SkipRules, record: c.Record},
	}
	for range c.Replicas {
		s.synced = append(s.synced, newSyncedData())
	}
	for _, start := range registry {
		s.observers = append(s.observers, start(s))
	}
	return s
}

// Observe shows a step to all observers. The caller must hold no lock that a method of r takes.
func (s *Suite) Observe(r Replica, step Step) {
	for _, o := range s.observers {
		o.observe(r, step)
	}
}

// ChecksRules reports whether the replica's steps are now compared with the protocol's rules.
func (s *Suite) ChecksRules(r Replica) bool { return s.rules.covers(r) }

// FinishSyncs records the number of comparisons with the synced data, unless one has failed.
func (s *Suite) FinishSyncs() { s.syncs.finish() }

// FinishRules records the number of comparisons with the protocol's rules, unless one has failed.
func (s *Suite) FinishRules() { s.rules.finish() }

// tally counts the comparisons for one checker of package check, and records the first that fails.
type tally struct {
	kind   history.Kind
	skip   bool
	record func(history.Event)

	count  atomic.Uint64
	failed atomic.Bool
}

// covers reports whether the replica's steps are judged.
func (t *tally) covers(r Replica) bool { return !t.skip && r.Connected() }

// require counts a comparison, and records a violation unless it holds. It does nothing for a replica that the tally
// does not cover. The text follows the replica's name, as in "node 2 votes twice".
func (t *tally) require(r Replica, holds bool, format string, args ...any) {
	if t.isFirstViolation(r, holds) {
		t.recordViolation(r, 0, format, args...)
	}
}

// isFirstViolation is the first half of require, for frequent steps: boxing the text's arguments would allocate.
func (t *tally) isFirstViolation(r Replica, holds bool) bool {
	return t.covers(r) && t.add(holds)
}

// add counts a comparison, and reports whether it is the first that does not hold.
func (t *tally) add(holds bool) bool {
	t.count.Add(1)
	return !holds && !t.failed.Swap(true)
}

// recordViolation records a failed comparison. index is the log index that it concerns, or 0.
func (t *tally) recordViolation(r Replica, index uint64, format string, args ...any) {
	t.record(history.Event{Kind: t.kind, Outcome: history.Refused, Node: uint8(r.Number()), Index: index,
		Count: t.count.Load(), Text: fmt.Sprintf(format, args...)})
}

func (t *tally) finish() {
	if n := t.count.Load(); n > 0 && !t.failed.Load() {
		t.record(history.Event{Kind: t.kind, Outcome: history.OK, Count: n})
	}
}
