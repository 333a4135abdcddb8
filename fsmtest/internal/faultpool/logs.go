package faultpool

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
)

// Before a fault can be injected into a log, a run must list the log's points: the changes of files at which the
// process can be killed. That run is costly, so this file chooses the logs that are worth listing, by their coverage.

// Log is a log whose entries a machine has applied without a fault.
type Log struct {
	Name string
	// Clock is the time at which the machine's clock starts.
	Clock time.Time
	check.Script
	// Kinds has a label for each entry. Entries with the same kind of command have the same label.
	Kinds []string
	// Goals is the log's coverage: a number for each block of code that has run, and each kind of command that has
	// succeeded.
	Goals map[int]bool
}

// Offer adds a candidate for NextLog. Of the logs that reach no new goal, the pool keeps only the newest.
func (p *Pool) Offer(log *Log) {
	p.mu.Lock()
	defer p.mu.Unlock()

	isNew := !p.hasLogs
	p.hasLogs = true
	for goal := range log.Goals {
		if _, ok := p.isListed[goal]; !ok {
			p.isListed[goal] = false
			isNew = true
		}
	}

	if isNew {
		p.waiting = append(p.waiting, log)
	} else {
		p.newest = log
	}
}

// NextLog returns the next log whose points the caller should list: the log with the most goals that no listed log has.
// If all goals are listed, it returns the newest log once, and then nil.
func (p *Pool) NextLog() *Log {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting) == 0 {
		log := p.newest
		p.newest = nil
		return log
	}

	log := slices.MaxFunc(p.waiting, func(a, b *Log) int { return p.unlisted(a) - p.unlisted(b) })
	for goal := range log.Goals {
		p.isListed[goal] = true
	}
	p.waiting = slices.DeleteFunc(p.waiting, func(other *Log) bool { return p.unlisted(other) == 0 })
	return log
}

// unlisted counts the goals of a log that no listed log has.
func (p *Pool) unlisted(log *Log) (n int) {
	for goal := range log.Goals {
		if !p.isListed[goal] {
			n++
		}
	}
	return n
}
