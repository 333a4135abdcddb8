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
// amount on, from user to user. Few calls qualify, so chains can be searched depth first.

// maxChainLength limits the calls of a chain, and chainWidth the methods that are tried after each.
const (
	maxChainLength = 5
	chainWidth     = 4
)

// chains searches chains from a gap, since an amount that is used again may close it.
type chains struct {
	// enables learns for each cost center which methods succeed only because of a call of its method.
	enables []*slot
	// favored, if not nil, is the method that reached the milestone. It is tried first after each call.
	favored *runner.Method
}

func (c *chains) apply(w *walker, tn *turn) (bool, error) {
	m := tn.from
	if m.failed || m.peak <= 0 || !w.generator.WithProbability(60) {
		return false, nil
	}

	c.favored = nil
	if m.history != nil {
		c.favored = m.history.call.target
	}
	n := 1
	if m.peak < 1 {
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
func (c *chains) chain(w *walker) error {
	g, before, start := w.generator, new(w.Save()), w.history
	defer w.hold(before)()
	defer func(was style) { w.style = was }(w.style)
	w.style.extremes = 100
	w.style.overlaps = 0
	w.style.keptFailures = 0

	priors := provenUpdates(w)
	for i, m := range w.updates {
		priors[i] *= c.enablesOf(m).total.estimate()
	}
	for left := chainWidth; left > 0 && w.history == start && slices.Max(priors) > 0; left-- {
		i := new(slot).choose(g.valuer, priors)
		priors[i] /= 4
		if _, err := w.attempt(request{method: w.updates[i]}); err != nil {
			return err
		}
	}
	if w.history == start {
		return nil
	}
	return c.follow(w, before, maxChainLength-1, new(g.LogUniform(4, 16)))
}

// enablesOf returns what is known of the methods that m enables.
func (c *chains) enablesOf(m *runner.Method) *slot {
	for len(c.enables) <= m.Center {
		c.enables = append(c.enables, new(slot))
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

// follow searches the chains of up to length calls that continue the newest move, which was made in the state before.
// It ends after *left successful calls. Each method learns which others it enables.
func (c *chains) follow(w *walker, before *runner.State, length int, left *int) error {
	here, h, priors := new(w.Save()), w.history, provenUpdates(w)
	defer w.hold(here)()

	enables := c.enablesOf(h.call.target)
	for n := 0; n < chainWidth && length > 0 && *left > 0 && slices.Max(priors) > 0; n++ {
		if w.history != h {
			if err := w.returnTo(here, h); err != nil {
				return err
			}
		}
		i := enables.choose(w.generator.valuer, priors)
		if j := slices.Index(w.updates, c.favored); j >= 0 && priors[j] > 0 {
			i = j
		}
		priors[i] = 0
		ok, err := playEnabled(w, w.updates[i], before, here)
		if enables.record(w.generator.valuer, i, nil, ok); ok && err == nil {
			*left--
			err = c.follow(w, here, length-1, left)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// playEnabled makes a call of m that continues the newest move, if that call fails in the state before the move and
// succeeds in the current state, here. It reports whether it did.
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
func continuation(w *walker, m *runner.Method) (d *draft, err error) {
	g, last := w.generator, w.history.call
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
	if err != nil || d.Cycles > 0 && !sequence.IsCanister(holder) {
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
