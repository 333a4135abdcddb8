package fuzz

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// One call often enables the next: a withdrawal frees the tokens for a transfer, and the transfer lets its recipient
// stake them. A chain is a sequence of calls in which each succeeds only because of the one before it. It passes one
// amount on, from user to user. Few calls qualify, so a walk (see walk.go) can search chains depth first.

const (
	// maxChainLength limits the calls of a chain.
	maxChainLength = 5
	// chainWidth limits the methods that are tried after each call.
	chainWidth = 4
)

// chainSearch is the heuristic that searches chains from a state in which two amounts that a property compares are
// close (a milestone of kindDistance). An amount that is used again may make one overtake the other.
type chainSearch struct {
	// enables is indexed by a method's cost center, and learns which updates succeed only because of a call of that
	// method.
	enables []*decisionPoint
	// favored, if not nil, is the method that reached the milestone. It is tried first after each call.
	favored *runner.Method
}

func (c *chainSearch) apply(w *walker, sc *stageContext) (bool, error) {
	m := sc.from
	if m.failed || m.bestCloseness <= 0 || !w.generator.WithProbability(60) {
		return false, nil
	}

	c.favored = nil
	if m.history != nil {
		c.favored = m.history.call.target
	}

	// n is the number of searches. Amounts that are not yet equal get more.
	n := 1
	if m.bestCloseness < 1 {
		n = 4
	}

	start, moves := new(w.Save()), w.history
	defer w.hold(start)()
	for ; ; n-- {
		if err := c.chain(w); err != nil || n == 1 {
			return true, err
		}
		if err := w.returnTo(start, moves); err != nil {
			return true, err
		}
	}
}

// chain makes a call with the greatest amount that it can, and searches the chains that begin with it.
func (c *chainSearch) chain(w *walker) error {
	g, before, start := w.generator, new(w.Save()), w.history
	defer w.hold(before)()
	defer func(was walkProfile) { w.profile = was }(w.profile)
	w.profile.limitPercent = 100
	w.profile.overlapPercent = 0
	w.profile.keepFailurePercent = 0

	// The first call prefers the methods that have often enabled others.
	priors := provenUpdates(w)
	for i, m := range w.updates {
		priors[i] *= c.enablesOf(m).total.estimate()
	}
	for left := chainWidth; left > 0 && w.history == start && slices.Max(priors) > 0; left-- {
		i := new(decisionPoint).choose(g.valueGenerator, priors)
		priors[i] /= 4
		if _, err := w.attempt(attemptRequest{method: w.updates[i]}); err != nil {
			return err
		}
	}
	if w.history == start {
		return nil
	}
	return c.extend(w, before, maxChainLength-1, new(g.LogUniform(4, 16)))
}

// enablesOf returns what is known of the methods that m enables.
func (c *chainSearch) enablesOf(m *runner.Method) *decisionPoint {
	for len(c.enables) <= m.Center {
		c.enables = append(c.enables, new(decisionPoint))
	}
	return c.enables[m.Center]
}

// provenUpdates returns priors for w.updates: 1 for the methods that have succeeded and may be called now, else 0.
func provenUpdates(w *walker) []float64 {
	priors := make([]float64, len(w.updates))
	for i, m := range w.updates {
		if w.methods[m.Center].successes > 0 && !w.Paused(m.Center) {
			priors[i] = 1
		}
	}
	return priors
}

// extend searches the chains of up to length calls that continue the newest move. before is the state before that move.
// *left counts down the successful calls that the whole search may still make. Each method learns which others it
// enables.
func (c *chainSearch) extend(w *walker, before *runner.State, length int, left *int) error {
	here, h, priors := new(w.Save()), w.history, provenUpdates(w)
	defer w.hold(here)()

	enables := c.enablesOf(h.call.target)
	for n := 0; n < chainWidth && length > 0 && *left > 0 && slices.Max(priors) > 0; n++ {
		if w.history != h {
			if err := w.returnTo(here, h); err != nil {
				return err
			}
		}

		i := enables.choose(w.generator.valueGenerator, priors)
		if j := slices.Index(w.updates, c.favored); j >= 0 && priors[j] > 0 {
			i = j
		}
		priors[i] = 0

		ok, err := playEnabled(w, w.updates[i], before, here)
		if enables.record(w.generator.valueGenerator, i, nil, ok); ok && err == nil {
			*left--
			err = c.extend(w, here, length-1, left)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// playEnabled makes a call of m that continues the newest move, and reports whether that move has enabled it: the call
// succeeds in the current state, here, and fails in the state before the move.
func playEnabled(w *walker, m *runner.Method, before, here *runner.State) (bool, error) {
	d, err := continuation(w, m)
	if err != nil {
		return false, err
	}
	w.pinned = here
	t, err := w.try(d)
	if err != nil || t.failed {
		return false, err
	}
	if err := w.succeeded(t); err != nil {
		return false, err
	}

	// Run the same call without the earlier move, and then come back.
	after, failed := new(w.Save()), false
	defer w.hold(after)()
	if err = w.goTo(before.Trace, before); err == nil {
		failed, err = w.send(d)
	}
	if err != nil {
		return false, err
	}
	return failed, w.goTo(after.Trace, after)
}

// continuation returns a call of m that passes on the amount of the newest move. Its caller is the user that the move
// named, or else the move's caller.
func continuation(w *walker, m *runner.Method) (d *callDraft, err error) {
	g, last := w.generator, w.history.call
	// Decision 0 is the caller. amount is the index of the decision whose value is passed on, or -1.
	holder, amount := last.Caller, -1
	for i, c := range last.decisions {
		if i > 0 && c.class == value.Principal && w.generator.isUser(c.encoded) {
			holder = value.Contents(value.Principal, c.encoded)
		} else if c.isAmount() && (amount < 0 || g.WithProbability(50)) {
			amount = i
		}
	}

	if examples := w.methods[m.Center].examples; len(examples) > 0 {
		d, err = w.drafts.adapted(generate.Pick(g, examples), nil)
	} else {
		d, err = w.drafts.newDraft(m, nil, nil)
	}
	if err != nil || d.Cycles > 0 && !sequence.IsCanister(holder) { // only a canister can attach cycles
		return d, err
	}

	for i, c := range d.decisions {
		switch {
		case i == 0:
			d = d.with(i, value.EncodePrincipal(holder))
		case c.class == value.Principal && g.WithProbability(80):
			d = d.with(i, value.EncodePrincipal(otherUser(w, holder)))
		case c.isAmount() && amount >= 0 && last.integer(amount).Sign() > 0:
			d, amount = d.withInteger(i, last.integer(amount)), -1
		}
	}
	return d, nil
}

// otherUser returns a user other than the given one. It prefers users who have made few calls.
func otherUser(w *walker, user []byte) (other []byte) {
	least := 0
	for tries := 0; tries < 3 || other == nil; tries++ {
		candidate, calls := generate.Pick(w.generator, w.Users[:4]).Principal, 0
		for h := w.history; h != nil; h = h.older {
			if bytes.Equal(h.call.Caller, candidate) {
				calls++
			}
		}
		if !bytes.Equal(candidate, user) && (other == nil || calls < least) {
			other, least = candidate, calls
		}
	}
	return other
}
