package fsmcheck

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
)

// lendingTrial calls the getters after each entry, and looks at their results again after the later ones. So it does
// with the replies of Apply. It only warns: the callers may hold a lock, or run on raft's goroutine.
var lendingTrial = &trial{isSingle: true, problem: Nondeterminism, baseSettings: settings{lends: true},
	check: &check{name: "live state", note: true,
		reason: "A caller reads it without the machine's lock while raft applies entries. Return a copy, also of the " +
			"maps, slices and pointers in it."}}

// longestLending limits the entries of that trial, whose work grows with their square.
const longestLending = 24

// tryLending runs lendingTrial on the first logs, and on those with a new kind of command.
func (rn *runner) tryLending(s script, base *result) {
	const first = 8
	if rn.skipsLending || rn.isDone() || rn.logs > first && !rn.ledger.hasNewKind(s, base) {
		return
	}

	// A getter may wait for the server.
	crashes := rn.crashes.Load()
	rn.whileWaiting(untilBlocked, func() {
		rn.examine(lendingTrial, s.without(min(longestLending, len(s.entries)), len(s.entries)), nil)
	})
	if rn.forgetLoss() || rn.crashes.Load() > crashes {
		rn.skipsLending = true
		rn.ledger.caveat("the results of getters were not watched, since one has hung or crashed")
	}
}

// reviewLoans panics with a *failure if an entry has changed an earlier result.
func (m *remote) reviewLoans() {
	if !m.run.settings.lends {
		return
	}
	if c := m.call(protocol.Request{Op: protocol.Getters, Skipped: m.runner.ledger.lenders()}).Changed; c != nil {
		panic(&failure{method: c.Method, text: "its result has changed", cause: cause{changed: c}})
	}
}

// lenders returns the methods whose results are known to change.
func (l *ledger) lenders() (methods []string) {
	l.update(func() { methods = l.knownLenders })
	return methods
}

func (l *ledger) noteLender(f *finding) {
	if f.failure != nil && f.failure.changed != nil {
		l.knownLenders = appendNew(l.knownLenders, f.failure.method)
	}
}

func changeText(c *protocol.ChangedResult) string {
	place := "the result"
	if c.Path != "" {
		place = PathText(c.Path) + " in the result"
	}
	return fmt.Sprintf("%s: %s when %s returned, %s after this step", place, c.Before, c.Method, c.After)
}
