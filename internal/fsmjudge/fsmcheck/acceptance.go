package fsmcheck

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/policy"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
)

// tableName matches the name of a table or a bucket in an area. Unlike a key, it belongs to the name of a finding.
var tableName = regexp.MustCompile(`\["([^"]*)"\]`)

// subjectOf returns an area as the path for accept.In.
func subjectOf(area string) string { return tableName.ReplaceAllString(area, ".$1") }

// NameOf returns the name by which a directive accepts a difference.
func NameOf(c accept.Check, d image.Difference) accept.Finding {
	return accept.In(c, subjectOf(areaOf(d)))
}

// name returns the name by which a directive accepts f.
func (f *finding) name() accept.Finding {
	switch failed := f.failure; {
	case failed == nil && f.area == repliesArea:
		return accept.In(f.check.Accept, accept.Replies)
	case failed == nil:
		return accept.In(f.check.Accept, subjectOf(f.area))
	case failed.Is(session.ChangedResult):
		return accept.In(accept.LiveState, failed.Method)
	case failed.Is(session.ChangedEntry):
		return changedEntry
	case failed.IsProperty():
		return accept.In(accept.Property, failed.Method)
	case f.check.Accept.NamesFailures():
		return accept.In(f.check.Accept, failed.Method)
	case f.isOvertaken:
		return accept.In(accept.Overtaken, cmp.Or(failed.Response.Function, failed.Method))
	case f.isPanicOfEntry():
		return accept.In(accept.Panic, cmp.Or(failed.Response.Function, failed.Method))
	}
	return accept.In(accept.Failure, f.failure.Method)
}

// accepts reports whether the owner has accepted f or its cause. A comparison goes on after such a difference.
func (l *ledger) accepts(f *finding) bool {
	name := f.name()
	isCause := func(c accept.Check) bool {
		return l.options.Accepted.Accepts(accept.Finding{Check: c, Subject: name.Subject})
	}

	var causes []accept.Check
	if f.failure == nil {
		causes = policy.Causes(name.Check)
	} else if name.Check.NamesFailures() {
		causes = []accept.Check{accept.Failure, accept.Restore}
	}
	if f.check == check.NewProcess && f.where == inSnapshot { // Restore may note which process has written it
		causes = append(causes, accept.Restore)
	}
	if !isCause(name.Check) && !slices.ContainsFunc(causes, isCause) {
		return false
	}

	// A Restore that reads an accepted source differs from the original too.
	l.update(func() {
		if f.failure == nil {
			l.known[f.keyIn(f.check.Name)] = true
		}
		l.noteLiveResult(f)
	})
	return true
}

var changedEntry = accept.In(accept.ChangedEntry, "Data")
