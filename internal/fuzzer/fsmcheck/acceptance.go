package fsmcheck

import (
	"cmp"
	"regexp"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
)

var sourceChecks = map[protocol.Source]accept.Check{protocol.Clock: accept.Clock, protocol.Random: accept.Random,
	protocol.MapOrder: accept.MapOrder, protocol.TimeZone: accept.TimeZone}

// tableName matches the name of a table or a bucket in an area. Unlike a key, it belongs to the name of a finding.
var tableName = regexp.MustCompile(`\["([^"]*)"\]`)

// name returns the name by which a directive accepts f.
func (f *finding) name() accept.Finding {
	switch failed := f.failure; {
	case failed == nil && f.area == answersArea:
		return accept.In(f.trial.acceptedAs, accept.Replies)
	case failed == nil:
		return accept.In(f.trial.acceptedAs, tableName.ReplaceAllString(f.area, ".$1"))
	case failed.changed != nil:
		return accept.In(accept.LiveState, failed.method)
	case failed.changesEntry:
		return accept.In(accept.ChangedEntry, "Data")
	case failed.isProperty():
		return accept.In(accept.Property, failed.method)
	case f.isPanicOfEntry():
		return accept.In(accept.Panic, cmp.Or(failed.function, failed.method))
	}
	return accept.In(accept.Failure, f.failure.method)
}

// accepts reports whether the owner has accepted f. It then accounts for its consequences in other checks, as a
// reported finding does.
func (l *ledger) accepts(f *finding) bool {
	if !l.options.Accepted.Accepts(f.name()) {
		return false
	}
	l.update(func() {
		if f.failure == nil {
			l.known[f.keyIn(f.trial.name)] = true
		}
		l.noteLender(f)
	})
	return true
}
