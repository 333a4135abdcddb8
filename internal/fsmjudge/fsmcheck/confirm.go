package fsmcheck

import (
	"cmp"
	"slices"
	"time"
)

const (
	// recurrences is the number of further times that a finding must appear.
	recurrences = 2
	// shrinkTime limits the shrinking of a violation, and briefShrinkTime that of other findings.
	shrinkTime, briefShrinkTime = 30 * time.Second, 2 * time.Second
)

// examine runs a trial, and reports its new findings. base is a run of the trial's base side, or nil.
func (rn *runner) examine(t *trial, s script, base *result) {
	if base == nil {
		base = rn.play(s, t.baseSide())
	}
	var other *result
	if !t.isSingle {
		other = rn.play(s, t.otherSide())
	}
	rn.pursueAll(rn.compare(t, s, base, other))
}

func (rn *runner) pursueAll(findings []*finding) {
	// The last finding may have included this one.
	isOpen := func(f *finding) bool { return !rn.isDone() && len(rn.ledger.unknown([]*finding{f})) > 0 }
	for _, f := range findings {
		if isOpen(f) && rn.ledger.hasGenerated(f.script) {
			rn.examineRecorded(f)
		}
		if isOpen(f) {
			rn.pursue(f)
		}
	}
}

// examineRecorded runs the trial of f without the generated entries, which a finding must not seem to need.
func (rn *runner) examineRecorded(f *finding) {
	if s := rn.ledger.withoutGenerated(f.script); s.commands() > 0 && f.trial.fits(s) {
		rn.examine(f.trial, s, nil)
		rn.forgetLoss() // an entry may have needed the others
	}
}

// pursue confirms a finding, shrinks it, and enters it into the ledger.
func (rn *runner) pursue(f *finding) {
	if f.failure != nil && f.failure.hasHung {
		rn.pursueHang(f)
	} else if shrunk := rn.confirmAndShrink(f); shrunk != nil {
		rn.ledger.add(shrunk, rn.describe(shrunk))
	}
}

// confirmAndShrink returns the shortest form of a finding, or nil if it does not count. The ledger then has the reason.
func (rn *runner) confirmAndShrink(f *finding) *finding {
	defer func(before *finding) { rn.repeated = before }(rn.repeated)
	rn.repeated = f

	confirmed := rn.confirm(f)
	switch {
	case rn.isOverdue():
		return nil
	case confirmed == nil:
		rn.explainUnconfirmed(f)
		return nil
	case confirmed.denial() != "":
		rn.ledger.addDenied(confirmed, rn.headline(confirmed))
		return nil
	}

	limit := briefShrinkTime
	if f.class == violation {
		limit = shrinkTime
	} else if f.class == lone && rn.ledger.hasLone() { // only the first has its story told
		limit = 0
	}
	shrunk := rn.shrinkWithin(confirmed, limit)
	shrunk.beside = rn.ledger.unknown(shrunk.beside)
	return shrunk
}

// denial returns the action of the sandbox that may have caused the finding, or "". A failure may follow from any
// denial. A difference needs one in a method of the machine, since both sides have met those of their start.
func (f *finding) denial() (action string) {
	action = f.denied
	for _, run := range []*result{f.base, f.other} {
		if run != nil && f.failure != nil {
			action = cmp.Or(action, run.deniedEver)
		} else if run != nil {
			action = cmp.Or(action, run.denied)
		}
	}
	return action
}

// confirm returns f as it appears again with each machine in a new process, or nil.
func (rn *runner) confirm(f *finding) (confirmed *finding) {
	rn.inNewProcesses(func() { confirmed = rn.recur(f) })
	return confirmed
}

// recur returns f as it last appeared, if it does so often enough.
func (rn *runner) recur(f *finding) *finding {
	seen := 0
	for range (recurrences + 1) * rn.tries(f.check) {
		if next := rn.repeat(f, f.script); next != nil {
			f = next
			seen++
		}
		if seen == recurrences || rn.isOverdue() {
			break
		}
	}
	if seen < recurrences {
		return nil
	}

	// What differs between any two machines is not the fault of this trial's variation.
	if t := f.trial; f.failure == nil && t.name != repeatCheck.name {
		alike := rn.compare(againTrial, f.script, f.base, rn.play(f.script, t.baseSide()))
		if slices.ContainsFunc(alike, func(other *finding) bool { return other.area == f.area }) {
			return nil
		}
	}
	return f
}

// repeat runs the trial of f on a script, and returns the finding that is like f, or nil.
func (rn *runner) repeat(f *finding, s script) *finding {
	s.other = s.lagging()
	t := f.trial
	if !t.fits(s) || s.commands() == 0 { // a replay needs a command
		return nil
	}
	if t.name == skippedRestoreName && !rn.restartsWithData(s) { // or a replay would not get to this trial
		return nil
	}

	base := rn.play(s, t.baseSide())
	var other *result
	if !t.isSingle {
		other = rn.play(s, t.otherSide())
	}

	all := rn.compare(t, s, base, other)
	i := slices.IndexFunc(all, f.sameKind)
	if i < 0 {
		return nil
	}
	next := all[i]
	next.check = f.check
	for _, g := range all {
		next.areas = append(next.areas, g.area)
	}
	next.beside = slices.DeleteFunc(all, func(g *finding) bool { return g == next || g.class != next.class })
	return next
}

// lagging returns the entries that remain of those that the lagging instance has applied, up to the snapshot.
func (s script) lagging() []entry {
	n := 0
	for len(s.other) > 0 && n < s.cut && s.entries[n].index <= s.other[len(s.other)-1].index {
		n++
	}
	return s.entries[:n]
}

func (f *finding) sameKind(other *finding) bool {
	return f.area == other.area && f.class == other.class
}

// tries returns how many times a script must pass a check to count as passing. Only what no variation controls needs
// more than one.
func (rn *runner) tries(w *check) int {
	if w.memoryOnlyIsNote {
		return 4
	}
	return 1
}

func (rn *runner) try(w *check, s script, _ noise) *finding { return w.try(s) }

// explainUnconfirmed looks for the reason why a finding has not recurred in new processes.
func (rn *runner) explainUnconfirmed(f *finding) {
	if !rn.isolated && rn.recur(f) != nil {
		rn.isolate("earlier ones in the same process changed the results")
		rn.lose(&loss{isRetried: true})
		return
	}

	// Nondeterminism makes any trial fail by chance.
	if f.trial.name != repeatCheck.name {
		for range rn.tries(againTrial.check) {
			rn.examine(againTrial, f.script, nil)
		}
	}
	if hasOwnClock(&rn.survey) && f.trial != laterTrial {
		rn.examine(laterTrial, f.script, nil)
	}

	if len(rn.ledger.unknown([]*finding{f})) > 0 && !rn.isOverdue() {
		rn.ledger.addUnconfirmed(f, rn.headline(f))
	}
}
