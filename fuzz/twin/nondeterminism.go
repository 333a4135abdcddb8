package twin

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

// This file has the check for nondeterminism. For each source that the original has read, twins repeat its calls with
// that source varied (variation.go), and their replies and fields must equal the original's.

// Nondeterminism runs a sequence of a search on twins. It returns the differences that it has not returned before.
func (c *Checker) Nondeterminism(t *sequence.Trace) ([]Finding, error) {
	return c.findNew(func() error {
		r, err := c.recordSearched(t)
		if err != nil {
			return err
		}
		return c.checkSources(r, hooks.None)
	})
}

// QuickNondeterminism is like Nondeterminism, but tries only the first variations of each source, and reports no
// warnings.
func (c *Checker) QuickNondeterminism(t *sequence.Trace) ([]Finding, error) {
	c.isQuick = true
	defer func() { c.isQuick = false }()
	findings, err := c.Nondeterminism(t)
	return slices.DeleteFunc(findings, func(f Finding) bool { return f.Warning }), err
}

// quickVariations is the number of variations of a source that QuickNondeterminism tries on the original's machine.
// It tries at most one more on a reinstalled machine.
const quickVariations = 3

// Window is the number of calls at the end of a search's sequence in which twins always vary their source.
const Window = 16

// wholeEvery is the number of sequences of a search for each one whose twins vary their source in all calls.
const wholeEvery = 5

// checkSources runs the twins of r, up to the first violation. only, unless it is hooks.None, is the one source to
// vary.
func (c *Checker) checkSources(r *run, only hooks.Source) error {
	// The new part of a search's sequence is its end. So twins usually vary only the last Window calls, and leave
	// initialization alone.
	initial := r.initial.reads
	whole := len(r.calls) <= Window || (c.searchedSequences%wholeEvery == 1 && (!c.Deep || len(r.calls) <= usualSteps))
	if c.searching && !whole {
		r.window, initial = len(r.calls)-Window, reads{}
	}
	read := r.reads()

	for source := hooks.MapOrder; source < hooks.Sources; source++ {
		list := variationsOf(source, &initial, &read)
		if c.isQuick {
			list = quickSubset(list)
		}
		check := c.checkVariation
		switch source {
		case hooks.Zone:
			check = c.checkZone
		case hooks.Clock:
			check = c.checkClock
		}

		for _, v := range list {
			if only != hooks.None && source != only || c.violated() || c.ended() {
				break
			}
			if err := check(r, v, c.report); err != nil {
				return err
			}
		}
	}

	// Only a sequence whose check was not interrupted counts for the verdict.
	if !c.ended() {
		if !c.isFSM { // raft and the libraries of a server read every source as they start
			read.add(initial)
		}
		c.Counts.addSequence(r, &read)
	}
	return nil
}

// quickSubset returns the variations in list that QuickNondeterminism tries. The reinstalled variations must come last
// in list.
func quickSubset(list []variation) []variation {
	shared := slices.IndexFunc(list, func(v variation) bool { return v.reinstalled })
	if shared < 0 {
		shared = len(list)
	}
	return slices.Concat(list[:min(shared, quickVariations)], list[shared:min(shared+1, len(list))])
}

// twin is an instance that repeats the calls of a run with one source varied.
type twin struct {
	variation
	*machine
	// run is the original's run.
	run *run
	// first is the index of the first call that the twin runs. It shares the earlier calls with the original.
	first int
	// outcomes holds the twin's outcome of each call from first on.
	outcomes []outcome
}

// withTwin calls use with a twin of r, in the state before its first call that may differ. An errTooSlow from use is
// only counted.
func (c *Checker) withTwin(r *run, v variation, use func(*twin) error) (err error) {
	t := &twin{variation: v, machine: c.original, run: r}
	start := r.initial

	if v.reinstalled {
		key := v.installation()
		if t.machine = c.reinstalled[key]; t.machine == nil {
			if t.machine, err = c.install(c.engine, key); err != nil {
				return err
			}
			c.reinstalled[key] = t.machine
		}
		start = &t.initial
	} else if !actsLater(v.source) || r.initial.reads[v.source] == 0 {
		// Nothing differs before the first read of the source, so the twin starts from the original's state there. That
		// does not hold if initialization has started a timer or a goroutine.
		isRead := func(c call) bool { return c.reads[v.source] > 0 }
		t.first = r.window + max(0, slices.IndexFunc(r.calls[r.window:], isRead))
		start = r.before(t.first)
	}

	defer t.mark()()
	if err := t.Restore(start.state); err != nil {
		return err
	}
	if err = use(t); err == errTooSlow {
		c.Counts.tooSlow++
		return nil
	}
	return err
}

// next applies the twin's next call.
func (t *twin) next() (*outcome, error) {
	i := t.first + len(t.outcomes)
	settings, time := t.at(t.run, t.first, i)
	t.waitUntil(time)

	// To vary timers, the machine's own time differs. Drift hides that from the program's clock, or a plain read of the
	// clock would be blamed on a timer.
	if t.source == hooks.Timer {
		settings.Drift = t.run.calls[i].time - t.Explorer.Time()
	}

	o, err := t.send(&t.run.calls[i], settings)
	t.outcomes = append(t.outcomes, o)
	return &o, err
}

// reads reports whether one of the outcomes has read the source that v varies.
func (v *variation) reads(outcomes ...*outcome) bool {
	return slices.ContainsFunc(outcomes, func(o *outcome) bool {
		return o.reads[v.source] > 0 || v.source == hooks.Timer && o.reads[hooks.Clock] > 0
	})
}

// rules returns the rules for a comparison of the twin with the original.
func (v *variation) rules() gostate.TwinOptions {
	rules := gostate.TwinOptions{Rehashed: v.source == hooks.HashSeed}
	if v.source == hooks.Zone {
		rules.LocalOffset = hooks.ZoneOffset(v.variant)
	}
	return rules
}

// checkVariation runs one twin of r up to its first violation, and reports its differences.
func (c *Checker) checkVariation(r *run, v variation, report func(*difference)) error {
	return c.withTwin(r, v, func(t *twin) error {
		j := judge{Checker: c, twin: t, report: report}
		return j.judge()
	})
}

// checkClock is checkVariation for the clock. If all calls are equally slower, a histogram of their durations only
// seems reordered, whereas a search, which varies only the last calls, sees other counts. So after a latent difference
// in order, a second twin varies the clock only from the last update that reads it.
func (c *Checker) checkClock(r *run, v variation, report func(*difference)) error {
	isReordered := false
	err := c.checkVariation(r, v, func(d *difference) {
		isReordered = isReordered || (d.latent != nil && d.latent.Shape == accept.Order)
		report(d)
	})
	if !isReordered || c.violated() || err != nil {
		return err
	}

	late := *r
	for i := range r.calls {
		if k := &r.calls[i]; !k.query && k.reads[hooks.Clock] > 0 {
			late.window = i
		}
	}
	return c.checkVariation(&late, v, report)
}

// judge compares one twin with the original.
type judge struct {
	*Checker
	twin *twin
	// report receives the differences, in place of Checker.report.
	report func(*difference)
	// equalUntil is the number of the twin's outcomes that need no further comparison of fields.
	equalUntil int
}

// judge runs the twin's calls, and compares their replies, the fields and at last the package variables with the
// original's.
func (j *judge) judge() error {
	t, calls := j.twin, j.twin.run.calls

	if t.reinstalled {
		if violated, err := j.compareFields(-1, t.run.initial, &t.initial); violated || err != nil {
			return err
		}
	}

	compared := t.Work // as of the last comparison of fields
	for i := t.first; i < len(calls); i++ {
		original := &calls[i]
		o, err := t.next()
		if err != nil {
			return err
		}

		// A query is in no log, so it may read what it likes, and list in any order.
		read := t.reads(o, &original.outcome)
		var reply replyDiff
		if !original.query || !read {
			if reply, err = j.compareReplies(original, o, t.rules()); err != nil {
				return err
			}
		}
		if original.query && reply.likeness == reordered {
			reply = replyDiff{}
		}

		// An accepted reply counts as equal, and a difference only in private fields is a warning.
		differs := reply.private || reply.likeness != equal
		if differs && j.app.Accepted.Accepts(j.replyFinding(t.check(), original)) {
			reply = replyDiff{}
		}
		if reply.private && reply.likeness == equal {
			d := j.difference(i, gostate.TwinChanges{})
			d.reply = &o.result
			d.omitted = reply.omitted
			j.warn(d, privateWarning)
		}

		// Fields are compared after a differing reply, after an update that has read the source, and at the end. A
		// search compares a large state less often, which misses only a difference that a later call overwrites.
		affordable := !j.searching || 2*(t.Work-compared) >= j.lastCompareWork
		if reply.likeness != equal || read && !original.query && affordable || i == len(calls)-1 {
			compared = t.Work
			if violated, err := j.compareLatest(reply); violated || err != nil {
				return err
			}
		}
	}
	return j.compareVariables()
}

// compareLatest compares the fields after the twin's latest call, whose reply may differ. It reports the first call
// since the last comparison that shows a violation.
func (j *judge) compareLatest(reply replyDiff) (violated bool, err error) {
	t := j.twin
	last := len(t.outcomes) - 1
	found, err := j.compareData(t.first+last, &t.run.calls[t.first+last].outcome, &t.outcomes[last])
	if err != nil {
		return false, err
	}

	// Comparisons may have been skipped, so an earlier call may be the one to blame.
	fieldsDiffer := found.Differ()
	for n := j.equalUntil; n < last && fieldsDiffer; n++ {
		violated, err := j.compareFields(t.first+n, &t.run.calls[t.first+n].outcome, &t.outcomes[n])
		if violated || err != nil {
			return violated, err
		}
	}
	j.equalUntil = last + 1

	d := j.difference(t.first+last, found)
	switch {
	case reply.likeness != equal:
		d.omitted = reply.omitted
		d.reply = &t.outcomes[last].result
		d.suspects, d.earlierPaths = found.Latent, d.paths
		d.fields = append(d.fields, latentChanges(found.Latent)...)
	case found.LayoutOnly:
		j.warn(d, layoutWarning)
		return false, nil
	case !fieldsDiffer:
		return false, nil
	}
	return j.reportViolation(d), nil
}

// compareFields reports a difference between the states after the call with the index at, which is -1 for New. It
// returns whether that ends the twin.
func (j *judge) compareFields(at int, original, other *outcome) (violated bool, err error) {
	found, err := j.compareData(at, original, other)
	switch {
	case err != nil || len(found.List) == 0:
		return false, err
	case found.LayoutOnly:
		j.warn(j.difference(at, found), layoutWarning)
		return false, nil
	}
	return j.reportViolation(j.difference(at, found)), nil
}

// compareData returns the differences between the states after the call with the index at. It reports only the latent
// ones.
func (j *judge) compareData(at int, original, other *outcome) (gostate.TwinChanges, error) {
	rules := j.withAcceptedFields(j.twin.rules(), j.twin.check())
	found, err := j.compareAndProbe(
		statePair{check: j.twin.check(), a: original, b: other, other: j.twin.machine}, rules)

	d := j.difference(at, gostate.TwinChanges{})
	for _, d := range j.latentDifferences(sequence.ProblemNondeterminism, *d, found.Latent) {
		j.report(d)
	}
	return found, err
}

// difference returns a difference at the call with the index at. Its key consists of the source and the method.
func (j *judge) difference(at int, found gostate.TwinChanges) *difference {
	t := j.twin
	method := ""
	if at >= 0 {
		method = t.run.calls[at].export
	}
	key := runner.NewKey(sequence.ProblemNondeterminism, j.Name, fmt.Sprintf("%d %s", t.source, method))
	return &difference{key: key, run: t.run, at: at, fields: found.List, layoutToo: found.LayoutToo,
		paths: fieldNames(&found, nil), variation: t.variation}
}

// warn reports d as a warning. Such a difference stays for all later calls, so its key has no method.
func (j *judge) warn(d *difference, kind warningKind) {
	d.warning = kind
	d.key = runner.NewKey(sequence.ProblemNondeterminism, j.Name, fmt.Sprintf("%d warning %d", j.twin.source, kind))
	j.report(d)
}
