package fsmcheck

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// A user accepts a finding with a directive, "//lockstep:accept CHECK: SUBJECT // REASON". This file derives the check
// and the subject of a finding, and matches them with the directives. A directive with shapes, such as "Restore: lost
// Gate.scans", covers only differences in memory, and field.go matches it.

// tableName matches the name of a database table or bucket in an area, such as ["users"]. Unlike a key, that name is
// part of a directive's subject.
var tableName = regexp.MustCompile(`\["([^"]*)"\]`)

// subjectOf returns an area as the subject of a directive. For example, db["users"] becomes db.users.
func subjectOf(area string) string { return tableName.ReplaceAllString(area, ".$1") }

// NameOf returns the name by which a directive accepts a difference.
func NameOf(c accept.Check, d image.Difference) accept.Finding {
	return accept.In(c, subjectOf(areaOf(d)))
}

// AcceptsDeclared reports whether a directive without shapes accepts d by the declaration of a field on its path, as in
// "Type.field".
func AcceptsDeclared(directives *accept.Set, c accept.Check, d image.Difference) bool {
	return slices.ContainsFunc(d.Declarations(), func(name string) bool {
		return directives.AcceptsDeclared(accept.In(c, name))
	})
}

// acceptName returns the narrowest name by which a directive accepts f.
func (f *finding) acceptName() accept.Finding {
	if isFieldDiff(f) {
		return accept.Finding{Check: f.check.Accept, Subject: f.field.name, Shapes: f.field.shape}
	}
	return f.shapelessAcceptName()
}

// shapelessAcceptName returns the name by which a directive without shapes accepts f. The subject is the path of a
// difference, or the method, function or property that has failed.
func (f *finding) shapelessAcceptName() accept.Finding {
	switch failed := f.failure; {
	case failed == nil && f.area == repliesArea:
		return accept.In(f.check.Accept, accept.Replies)
	case failed == nil:
		return accept.In(f.check.Accept, subjectOf(f.area))
	case failed.Is(session.ChangedResult):
		return accept.In(accept.LiveState, failed.Method)
	case failed.Is(session.ChangedEntry):
		return changedEntry
	case failed.IsProperty() && f.check.Plan == nil:
		return accept.In(accept.Property, failed.Method)
	case f.check.Accept.NamesFailures(), failed.Is(session.Hazard):
		return accept.In(f.check.Accept, failed.Method)
	case f.isOvertaken:
		return accept.In(accept.Overtaken, cmp.Or(failed.Response.Function, failed.Method))
	case f.isPanicOfEntry():
		return accept.In(accept.Panic, cmp.Or(failed.Response.Function, failed.Method))
	}
	return accept.In(accept.Failure, f.failure.Method)
}

// accepts reports whether a directive without shapes covers f, either for the check of f or for a check whose defect
// would cause f. The comparison then drops f, and goes on to look for other findings.
func (l *ledger) accepts(f *finding) bool {
	name := f.shapelessAcceptName()
	isAcceptedIn := func(c accept.Check) bool {
		return l.options.Accepted.Accepts(accept.Finding{Check: c, Subject: name.Subject})
	}

	var causes []accept.Check
	if f.failure == nil {
		causes = policy.Causes(name.Check)
	} else if name.Check.NamesFailures() {
		causes = []accept.Check{accept.Failure, accept.Restore, accept.Property}
	}
	if f.check == check.NewProcess && f.where == inRestoredState { // Restore may note which process has written it
		causes = append(causes, accept.Restore)
	}

	if !isAcceptedIn(name.Check) && !slices.ContainsFunc(causes, isAcceptedIn) {
		// A directive for "Type.field" is not recorded below. It says nothing about the area of f, where an interface
		// may hold other types too.
		namesType := func(c accept.Check) bool { return AcceptsDeclared(l.options.Accepted, c, f.differences[0]) }
		isOfState := f.failure == nil && f.where != inReplies
		return isOfState && (namesType(name.Check) || slices.ContainsFunc(causes, namesType))
	}

	// The record lets the directive explain the findings of later checks. For example, a Restore that reads an accepted
	// clock also differs from the original.
	l.update(func() {
		if f.failure == nil {
			l.known[f.keyIn(f.check.Name)] = true
			l.accepted[f.keyIn(f.check.Name)] = true
		}
		l.noteLiveResult(f)
	})
	return true
}

// followsAccepted reports whether f comes after a field difference in its runs whose cause a directive without shapes
// accepts. For example, Restore may set deadlines by an accepted clock, which changes later replies. Such a directive
// covers the rest of the run. The caller holds the lock.
func (l *ledger) followsAccepted(f *finding) bool {
	return slices.ContainsFunc(f.suspects, func(g *finding) bool {
		isAcceptedIn := func(name string) bool { return l.accepted[g.keyIn(name)] }
		isEarlier := g.where < f.where || f.failure != nil || (f.check.Reapplies && f.where == inMemoryAtCut)
		return isDataFieldDiff(g) && !g.isAccepted && isEarlier &&
			slices.ContainsFunc(g.check.Explanations(), isAcceptedIn)
	})
}

// changedEntry is the name by which a directive accepts that the machine changes Log.Data.
var changedEntry = accept.In(accept.ChangedEntry, "Data")
