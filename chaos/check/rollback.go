package check

import (
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// A restore rolls the cluster back to a backup. The checkers still enforce the roots, replies and sessions of the
// rounds that the backup contains. What the checkers know of later rounds is dropped, and so is all they know of logs
// and terms, since the restored cluster begins another Raft history.

// rewinder is a checker that remembers rounds, log entries or terms. rollBack is called with each RolledBack event,
// after observe.
type rewinder interface{ rollBack(to *history.Event) }

// rollbacks describes the restores of a run.
type rollbacks struct {
	// last is the newest RolledBack event; its Kind is 0 before the first.
	last history.Event
	// rounds counts the rounds that were rolled back.
	rounds uint64
	// lastCalls holds, for each restore, the highest Event.Op seen before it. call is the highest Event.Op seen so far.
	lastCalls []uint64
	call      uint64
}

// words returns the part of a verdict's sentence that is about restores, or "".
func (r *rollbacks) words() string {
	if len(r.lastCalls) == 0 {
		return ""
	}
	return fmt.Sprintf("; %s rolled back %s", plural.Of(len(r.lastCalls), "restore"),
		plural.Of(r.rounds, "more round"))
}

// rollBack rolls back the checkers and the state that they share.
func (s *Suite) rollBack(to *history.Event) {
	for _, r := range s.checkers {
		if c, ok := r.checker.(rewinder); ok {
			c.rollBack(to)
		}
	}
	r := &s.restores
	r.last, r.lastCalls = *to, append(r.lastCalls, r.call)
	r.rounds += s.truth.Newest() - min(s.truth.Newest(), to.Round)
	s.truth.RollBack(to.Round)
	s.logs = newLogModel(s.cfg.Header.Replicas)
	s.pace.newest, s.pace.answered = min(s.pace.newest, to.Round), min(s.pace.answered, to.Round)
	for i := range s.pace.nodes {
		s.pace.nodes[i].round = min(s.pace.nodes[i].round, to.Round)
	}
	clear(s.counts.streaks)
}

func (c *roots) rollBack(to *history.Event) {
	maps.DeleteFunc(c.answers, func(index uint64, _ history.Event) bool { return index > to.Index })
}

func (c *matching) rollBack(*history.Event) { c.entries.clear() }

func (c *leaders) rollBack(*history.Event) {
	clear(c.led)
	clear(c.votes)
	clear(c.newest)
}

func (c *committed) rollBack(*history.Event) {
	c.entries.clear()
	clear(c.starting)
	c.newest, c.elected = 0, nil
}

// rollBack forgets the executions in rounds after the backup, so that those messages may run once more. It marks the
// sessions opened after the backup as rolled back; their messages must not run again.
func (c *once) rollBack(to *history.Event) {
	for k, f := range c.messages.all() {
		c.look(k, &f)
		if f.ran.Ran > to.Round {
			f.ran = history.Event{}
		}
		if f.acknowledged.Ran > to.Round || f.acknowledged.Ran == 0 && f.ran.Ran == 0 { // a certificate has no round
			f.acknowledged = history.Event{}
		}
		c.messages.put(k, f)
	}
	c.executed.deleteFunc(func(round rowKey) bool { return round.number > to.Round })
	for _, s := range c.sessions {
		s.rolledBack = s.rolledBack || s.opened.Round > to.Round
	}
}

// rollBack treats the backup as the most recent read, so that later calls must observe a state at least as new as the
// backup.
func (c *linear) rollBack(to *history.Event) {
	backup := floor{read: to.Round, readWith: to.Op}
	c.now = backup
	for session, f := range c.firsts {
		if max(f.wrote, f.read) > to.Round {
			c.firsts[session] = first{f.sequence, backup}
		}
	}
	if c.far.Round > to.Round { // the replicas may have been killed before they reported its round
		c.far = history.Event{}
	}
}

func (c *conservation) rollBack(to *history.Event) {
	for name, all := range c.books {
		c.books[name] = slices.DeleteFunc(all, func(a audit) bool { return a.round > to.Round })
	}
}

func (c *checkpoints) rollBack(to *history.Event) {
	maps.DeleteFunc(c.waiting, func(round uint64, _ history.Event) bool { return round > to.Round })
	clear(c.damaged)
	clear(c.published)
	clear(c.unread)
}

func (c *corruption) rollBack(*history.Event) {
	clear(c.damaged)
	clear(c.trusted)
	clear(c.streams)
}

func (c *replayed) rollBack(to *history.Event) {
	c.replies.deleteFunc(func(k rowKey) bool { e, _ := c.replies.get(k); return e.Ran > to.Round })
}

// restored checks an event against the backup that the cluster was restored from. The backup must not be refused, and
// must have the root that the replicas reported for its round. After the restore, no checkpoint may be older than the
// backup, or have a different root for the same round.
func (c *checkpoints) restored(e *history.Event) *Violation {
	backup := &c.suite.restores.last
	switch e.Kind {
	case history.BackupRefused:
		return broken(e, "%s", e.Words())
	case history.RolledBack:
		if first := c.suite.truth.first(e.Round); first != nil && hasRoot(first) && hasRoot(e) && first.Root != e.Root {
			return broken(e, "the backup of round %d has root %s, node %d had root %s after that round", e.Round,
				history.ShortRoot(e.Root), first.Node, history.ShortRoot(first.Root)).against(*first)
		}
	case history.Started, history.Installed, history.Published:
		differs := e.Round == backup.Round && hasRoot(e) && hasRoot(backup) && e.Root != backup.Root
		if e.Index != 0 && (e.Round < backup.Round || differs) {
			return broken(e, "node %d has a checkpoint of round %d with root %s, but was restored to round %d with root %s",
				e.Node, e.Round, history.ShortRoot(e.Root), backup.Round, history.ShortRoot(backup.Root)).against(*backup)
		}
	}
	return nil
}
