package fuzzer

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/generate"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/value"
)

// One call often enables the next: a withdrawal frees the tokens for a transfer, and the transfer lets its recipient
// stake them. A chain is a sequence of calls in which each succeeds only because of the one before it. It passes one
// amount on, from user to user. Few calls qualify, so chains can be searched depth first.

// maxChainLength limits the calls of a chain, and chainWidth the methods that are tried after each.
const (
	maxChainLength = 5
	chainWidth     = 4
)

// chains searches chains from the current state, which is that of the peak or gap m, or a rework of it. After each
// call they first try the method that reached m.
func (w *walker) chains(m *milestone) error {
	start, moves, n := new(w.Save()), w.history, 1
	if m.kind == kindGap && m.peak < 1 {
		n = 4
	}
	w.nested = append(w.nested, start)
	defer func() { w.nested, w.favored = w.nested[:len(w.nested)-1], nil }()
	if m.history != nil {
		w.favored = m.history.call.target
	}
	for {
		if err := w.chain(); err != nil || n == 1 {
			return err
		}
		w.history, n = moves, n-1
		if err := w.goTo(start.Trace, start); err != nil {
			return err
		}
	}
}

// chain makes a call with the greatest amount that it can, and searches the chains that begin with it.
func (w *walker) chain() error {
	g, before, start := w.generator, new(w.Save()), w.history
	defer func(extremes, overlaps, kept int) {
		w.extremes, w.overlaps, w.keptFailures, w.nested = extremes, overlaps, kept, w.nested[:len(w.nested)-1]
	}(w.extremes, w.overlaps, w.keptFailures)
	w.extremes, w.overlaps, w.keptFailures, w.nested = 100, 0, 0, append(w.nested, before)
	priors := w.provenUpdates()
	for i, m := range w.updates {
		priors[i] *= w.methods[m.Center].enables.total.estimate()
	}
	for left := chainWidth; left > 0 && w.history == start && slices.Max(priors) > 0; left-- {
		i := new(slot).choose(g.valuer, priors)
		priors[i] /= 4
		if _, err := w.attempt(w.updates[i], nil, 0); err != nil {
			return err
		}
	}
	if w.history == start {
		return nil
	}
	return w.follow(before, maxChainLength-1, new(g.LogUniform(4, 16)))
}

// provenUpdates returns priors for w.updates: 1 for the methods that have succeeded and may be called now, else 0.
func (w *walker) provenUpdates() []float64 {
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
func (w *walker) follow(before *runner.State, length int, left *int) error {
	here, h, priors := new(w.Save()), w.history, w.provenUpdates()
	w.nested = append(w.nested, here)
	defer func() { w.nested = w.nested[:len(w.nested)-1] }()
	enables := &w.methods[h.call.target.Center].enables
	for n := 0; n < chainWidth && length > 0 && *left > 0 && slices.Max(priors) > 0; n++ {
		if w.history != h {
			w.history = h
			if err := w.goTo(here.Trace, here); err != nil {
				return err
			}
		}
		i := enables.choose(w.generator.valuer, priors)
		if j := slices.Index(w.updates, w.favored); j >= 0 && priors[j] > 0 {
			i = j
		}
		priors[i] = 0
		ok, err := w.playEnabled(w.updates[i], before, here)
		if enables.record(w.generator.valuer, i, nil, ok); ok && err == nil {
			*left--
			err = w.follow(here, length-1, left)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// playEnabled makes a call of m that continues the newest move, if that call fails in the state before the move and
// succeeds in the current state, here. It reports whether it did.
func (w *walker) playEnabled(m *runner.Method, before, here *runner.State) (bool, error) {
	d, err := w.continuation(m)
	if err != nil {
		return false, err
	}
	w.pinned = here
	t, err := w.try(d)
	if err != nil || t.failed {
		return false, err
	}
	w.succeeded(t)
	after, failed := new(w.Save()), false
	w.nested = append(w.nested, after)
	defer func() { w.nested = w.nested[:len(w.nested)-1] }()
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
func (w *walker) continuation(m *runner.Method) (d *draft, err error) {
	g, last := w.generator, w.history.call
	holder, amount := last.Caller, -1
	for i, c := range last.decisions {
		if i > 0 && c.class == value.Principal && w.isUser(c.encoded) {
			holder = value.Contents(value.Principal, c.encoded)
		} else if c.isAmount() && (amount < 0 || g.WithProbability(50)) {
			amount = i
		}
	}
	if examples := w.methods[m.Center].examples; len(examples) > 0 {
		d, err = w.adapted(generate.Pick(g, examples), nil)
	} else {
		d, err = w.newDraft(m, nil, nil)
	}
	if err != nil || d.Cycles > 0 && !sequence.IsCanister(holder) {
		return d, err
	}
	for i, c := range d.decisions {
		switch {
		case i == 0:
			d = d.with(i, value.EncodePrincipal(holder))
		case c.class == value.Principal && g.WithProbability(80):
			d = d.with(i, value.EncodePrincipal(w.otherUser(holder)))
		case c.isAmount() && amount >= 0 && last.integer(amount).Sign() > 0:
			d, amount = d.withInteger(i, last.integer(amount)), -1
		}
	}
	return d, nil
}

// otherUser returns a user other than the given one. It prefers users who have made few calls.
func (w *walker) otherUser(user []byte) (other []byte) {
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
