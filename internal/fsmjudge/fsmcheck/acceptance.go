package fsmcheck

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
)

var sourceChecks = map[protocol.Source]accept.Check{protocol.Clock: accept.Clock, protocol.Random: accept.Random,
	protocol.MapOrder: accept.MapOrder, protocol.TimeZone: accept.TimeZone}

// CheckOf returns the check that varies a source.
func CheckOf(source protocol.Source) accept.Check { return sourceChecks[source] }

// tableName matches the name of a table or a bucket in an area. Unlike a key, it belongs to the name of a finding.
var tableName = regexp.MustCompile(`\["([^"]*)"\]`)

// subjectOf returns an area as the path for accept.In.
func subjectOf(area string) string { return tableName.ReplaceAllString(area, ".$1") }

// NameOf returns the name by which a directive accepts a difference.
func NameOf(check accept.Check, d image.Difference) accept.Finding {
	return accept.In(check, subjectOf(areaOf(d)))
}

// name returns the name by which a directive accepts f.
func (f *finding) name() accept.Finding {
	switch failed := f.failure; {
	case failed == nil && f.area == answersArea:
		return accept.In(f.trial.acceptedAs, accept.Replies)
	case failed == nil:
		return accept.In(f.trial.acceptedAs, subjectOf(f.area))
	case failed.changed != nil:
		return accept.In(accept.LiveState, failed.method)
	case failed.changesEntry:
		return changedEntry
	case failed.isProperty():
		return accept.In(accept.Property, failed.method)
	case f.isOvertaken:
		return accept.In(accept.Overtaken, cmp.Or(failed.function, failed.method))
	case f.isPanicOfEntry():
		return accept.In(accept.Panic, cmp.Or(failed.function, failed.method))
	}
	return accept.In(accept.Failure, f.failure.method)
}

// causes returns the other checks whose defect in a field also makes that differ in t.
func (t *trial) causes() []accept.Check {
	causes := []accept.Check{accept.Repetition, accept.LateWrite}
	switch t.acceptedAs {
	case accept.TimeZone: // a time from the clock has the local zone
		return append(causes, accept.Clock)
	case accept.Batches: // a batch has one clock, and one stream of random numbers
		return append(causes, accept.Clock, accept.Random, accept.MapOrder)
	case accept.Restart:
		return append(causes, accept.Restore)
	}
	return causes
}

// accepts reports whether the owner has accepted f or its cause. A comparison goes on after such a difference.
func (l *ledger) accepts(f *finding) bool {
	name := f.name()
	isCause := func(c accept.Check) bool {
		return l.options.Accepted.Accepts(accept.Finding{Check: c, Subject: name.Subject})
	}
	if !isCause(name.Check) && (f.failure != nil || !slices.ContainsFunc(f.trial.causes(), isCause)) {
		return false
	}

	// A Restore that reads an accepted source differs from the original too.
	l.update(func() {
		if f.failure == nil {
			l.known[f.keyIn(f.trial.name)] = true
		}
		l.noteLender(f)
	})
	return true
}

var changedEntry = accept.In(accept.ChangedEntry, "Data")
