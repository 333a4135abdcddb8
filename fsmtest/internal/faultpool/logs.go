package faultpool

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
)

// Log is one whose entries a machine has applied.
type Log struct {
	Name  string
	Clock time.Time
	check.Script
	// Kinds has a text for each entry, which is equal for those that do the same sort of thing.
	Kinds []string
	// Goals has a number for each block and each kind of command that the log reaches.
	Goals map[int]bool
}

// Offer adds a log whose points may be listed. Of those that reach nothing new, only the newest is kept.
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

// NextLog returns the log with the most goals that no listed one has. Without any, it returns the newest, or nil.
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

func (p *Pool) unlisted(log *Log) (n int) {
	for goal := range log.Goals {
		if !p.isListed[goal] {
			n++
		}
	}
	return n
}
