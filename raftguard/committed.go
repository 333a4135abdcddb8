package raftguard

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Raft assumes that a replica never forgets an entry that it has acknowledged. A replica whose files were replaced by
// an older copy forgets entries without noticing, and can then help to elect a leader that lacks committed entries.
// If its CommitHint is newer than its log, it refuses to open. Otherwise, replicas that still have those entries can
// detect the loss before they overwrite them.

// Position identifies a log entry.
type Position struct{ Index, Term uint64 }

// CommitHint remembers the newest committed entry across restarts, so that the replica can detect a leader that lacks
// it. It need not be durable: with an outdated hint, the loss of the newest entries just goes undetected.
type CommitHint interface {
	// Load returns the last position stored, or the zero value.
	Load() Position
	// Store is called by Guards.Committed, and must be quick.
	Store(Position)
}

// LostCommitError stops a replica whose leader lacks entries that were committed. The stores may hold the last copy of
// acknowledged writes: keep them, and start the replica with empty ones and a strict Marker.
type LostCommitError struct {
	Leader raft.ServerID
	// Index is the index of an entry on which the replica's and the leader's logs differ. Committed is the highest
	// index that the replica knew to be committed.
	Index, Committed uint64
}

func (e *LostCommitError) Error() string {
	return fmt.Sprintf("the log was committed up to entry %d, but leader %s differs at entry %d",
		e.Committed, e.Leader, e.Index)
}

// OutdatedLogError reports that the replica's own log lacks an entry that it knew to be committed, as when the log
// was replaced by an older copy. The stored term and vote may be just as old, so do not carry them over to new stores.
type OutdatedLogError struct{ Committed Position }

func (e *OutdatedLogError) Error() string {
	return fmt.Sprintf("the log lacks entry %d of term %d, which was committed: its end was lost, or it is an older copy",
		e.Committed.Index, e.Committed.Term)
}

// checkOwnLog returns an *OutdatedLogError if the replica has lost a committed entry. A joining replica is expected to
// lack entries, and does not vote until it has them.
func (g *Guards) checkOwnLog() error {
	committed := g.CommittedAtStart()
	if committed.Index == 0 || g.joiner.joining.Load() {
		return nil
	}

	term, err := g.joiner.termAt(committed.Index)
	if errors.Is(err, raft.ErrLogNotFound) || (err == nil && term != committed.Term) {
		// The guarded log reports a corrupt entry as one of term 0, and its fence has the better reason.
		return cmp.Or(g.cfg.Fence.Err(), error(&OutdatedLogError{Committed: committed}))
	}
	return err
}

// commitGuard compares a leader's log with the entries that are known to be committed.
type commitGuard struct {
	hint   CommitHint
	log    raft.LogStore
	newest atomic.Pointer[Position]
	// atStart is the newest entry that was known to be committed when the guard was created. Unlike newest, it is
	// certain to have been committed before the leader sent any request that the guard sees.
	atStart Position
}

// newCommitGuard returns a guard that starts from the later of cfg.Commits and the snapshot's last entry. It returns
// nil if cfg.Commits is nil; the methods of a nil guard do nothing.
func newCommitGuard(cfg *Config, log raft.LogStore, snapshot *logBase) *commitGuard {
	if cfg.Commits == nil {
		return nil
	}
	g := &commitGuard{hint: cfg.Commits, log: log}
	newest := g.hint.Load()
	if snapshot != nil && snapshot.index > newest.Index {
		newest = Position{snapshot.index, snapshot.term}
	}
	g.atStart = newest
	g.newest.Store(&newest)
	return g
}

// Committed records that entry is committed, so that the replica refuses to overwrite it (see Config.Commits). Call it
// from the state machine's Apply.
func (g *Guards) Committed(entry *raft.Log) { g.commits.advance(Position{entry.Index, entry.Term}) }

// CommittedAtStart returns the newest entry that was known to be committed at Open; zero without Config.Commits.
func (g *Guards) CommittedAtStart() Position {
	if g.commits == nil {
		return Position{}
	}
	return g.commits.atStart
}

func (g *commitGuard) advance(to Position) {
	if g == nil {
		return
	}
	for old := g.newest.Load(); to.Index > old.Index; old = g.newest.Load() {
		if g.newest.CompareAndSwap(old, &to) {
			g.hint.Store(to)
		}
	}
}

// contradicts reports whether the entry at p cannot be in the same log as the committed entry. If so, a leader that has
// p lacks the committed entry.
func (g *commitGuard) contradicts(p, committed Position) bool {
	switch {
	case p.Index == 0 || p == committed:
		return false
	case p.Index > committed.Index:
		return p.Term < committed.Term
	case p.Index == committed.Index || p.Term > committed.Term:
		return true
	}
	var own raft.Log
	// Compare with the local log. Term 0 means that the entry could not be read; see guardedLog.GetLog.
	return g.log.GetLog(p.Index, &own) == nil && own.Term != 0 && own.Term != p.Term
}

// hasOtherCommand reports whether the local log holds a different command under e's index and term. Raft rules that
// out, but replicas that have forgotten a term can elect a second leader for it.
func (g *commitGuard) hasOtherCommand(e *raft.Log) bool {
	var own raft.Log
	return e.Type == raft.LogCommand && g.log.GetLog(e.Index, &own) == nil && own.Term == e.Term &&
		own.Type == raft.LogCommand && !bytes.Equal(own.Data, e.Data)
}

// firstLost checks a leader's request against the position of a committed entry. It returns the first index at which
// the request proves that the leader's log lacks that entry, or 0 if it proves no such thing.
func (g *commitGuard) firstLost(leader leaderLog, committed Position) uint64 {
	previous := leader.previous
	if g.contradicts(previous, committed) {
		return previous.Index
	}
	if leader.previousIsLast && leader.term == g.atStart.Term && previous.Index < g.atStart.Index {
		// The leader's log ends before an entry that was committed in its own term. So it is a second leader of that
		// term, and has written nothing yet.
		return previous.Index + 1
	}
	for _, e := range leader.entries {
		if g.contradicts(Position{e.Index, e.Term}, committed) || e.Index <= committed.Index && g.hasOtherCommand(e) {
			return e.Index
		}
	}
	return 0
}

// leaderLog is the part of a leader's log that one request reveals.
type leaderLog struct {
	id             raft.ServerID
	term           uint64
	previous       Position
	entries        []*raft.Log
	previousIsLast bool
}

func leaderLogOf(req *raft.AppendEntriesRequest) leaderLog {
	return leaderLog{
		id: raft.ServerID(req.ID), term: req.Term, previous: Position{req.PrevLogEntry, req.PrevLogTerm},
		entries: req.Entries, previousIsLast: req.PrevLogEntry > 0 && len(req.Entries) == 0,
	}
}

// checkCommitted returns an error, and stops the replica, if the leader's log lacks a committed entry. Leaders of older
// terms may legitimately lack one and are not checked. Nothing is checked while this replica has lost its term, because
// it then cannot tell which leaders are outdated.
func (t *transport) checkCommitted(leader leaderLog) error {
	if t.commits == nil || t.term.lost.Load() || t.guard.attached() == nil {
		return nil
	}
	// Load this before reading the replica's term, so that the term is at least that of the committed entry.
	committed := *t.commits.newest.Load()
	if leader.term < max(t.guard.term(), committed.Term) {
		return nil
	}
	index := t.commits.firstLost(leader, committed)
	if index == 0 {
		return nil
	}
	err := &LostCommitError{Leader: leader.id, Index: index, Committed: committed.Index}
	t.cfg.Fence.Stop(err)
	return err
}
