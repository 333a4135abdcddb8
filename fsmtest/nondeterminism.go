package fsmtest

import (
	"bytes"
	"maps"
	"slices"
	"time"
)

// Limits on repeated runs. Some nondeterminism is rare: a map of two keys iterates in its other order only one time in
// eight. Such nondeterminism can make any check fail, and be blamed on that check's variant. So before a report names a
// cause, the shrunk script is run many times without a variant.
const (
	baselinePlays = 128
	latePlays     = 12
	baselineTime  = 2 * time.Second  // time limit for those runs, for slow machines
	seedRepeats   = 50               // maximum number of runs of the command list that -fsmtest.seed selects
	repeatTime    = 20 * time.Second // time limit for the seedRepeats runs, if Run has no other limit
)

// rootCause returns the finding that best explains f: f itself, or one that shows the real cause to be nondeterminism
// or a write after Apply has returned. It returns nil if the resulting check has already been reported.
func (rn *runner) rootCause(f *finding) *finding {
	if f == nil || len(f.differences) == 0 {
		return f
	}
	if f.check != repeatCheck {
		f = rn.orNondeterminism(f)
	}
	// A goroutine leaked by Apply looks like nondeterminism. If it wins the race with one snapshot, it shows only in
	// memory, which is merely a note.
	leaked := f.check == repeatCheck && !f.note || f.check == lateWriteCheck && f.note && !rn.noted[lateWriteCheck]
	if leaked && !rn.isOverdue() {
		if later := rn.findLateWrite(f.script); later != nil {
			later.generated, f = f.generated, later
		}
	}
	if rn.reported[f.check] || f.note && rn.noted[f.check] {
		return nil
	}
	return f
}

// orNondeterminism checks whether f is really caused by nondeterminism, by running its script many times without a
// variant. If those runs differ from each other in a way that accounts for f, it returns that difference as a new
// finding. Otherwise it returns f.
func (rn *runner) orNondeterminism(f *finding) *finding {
	var nondeterministic *finding
	known, first := maps.Clone(rn.noise[f.check]), rn.runScript(f.script, variant{})
	for n, until := 0, rn.deadlineIn(baselineTime); n < baselinePlays && time.Now().Before(until); n++ {
		next := rn.runScript(f.script, variant{})
		if d := rn.judge(repeatCheck, f.script, first, next, rn.noise[f.check]); d != nil && len(d.differences) > 0 {
			known.learn(first, next)
			if nondeterministic == nil || nondeterministic.note {
				nondeterministic = d
			}
		}
	}
	where := ""
	if f.where == inAnswers {
		where = "answer"
	}
	if nondeterministic == nil || len(known.filter(where, slices.Clone(f.differences))) > 0 && rn.try(f.check, f.script, known) != nil {
		return f
	}
	nondeterministic = rn.shrink(nondeterministic, rn.noise[f.check], rn.deadlineIn(shrinkTime))
	nondeterministic.generated = f.generated
	return nondeterministic
}

// findLateWrite looks for writes that a machine makes after Apply has returned. For several prefixes of s, it compares
// a snapshot taken at once with one taken after a short sleep, and returns a finding if their states differ.
func (rn *runner) findLateWrite(s script) *finding {
	idle := rn.learnNoise(repeatCheck, s)
	for n, until := 1, rn.deadlineIn(baselineTime); n <= latePlays && time.Now().Before(until); n++ {
		begin := script{entries: s.entries[:min(n, len(s.entries))]}
		begin.cut = len(begin.entries)
		var before, after []byte
		out := rn.runScript(begin, variant{settle: delayed.settle, atCut: func(r *replica, _ *host, _ script) *replica {
			before = r.save()
			time.Sleep(delayed.settle)
			after = r.save()
			return r
		}})
		if out.failure != nil || bytes.Equal(before, after) {
			continue
		}
		known, rested := maps.Clone(idle), rn.restoredImage(after)
		// Ignore values that differ in every snapshot, such as a timestamp.
		known.add("", rested, rn.restoredImage(out.finalSnapshot))
		if d := rn.differences("", known, rn.restoredImage(before), rested); len(d) > 0 {
			return &finding{check: lateWriteCheck, where: inSnapshot, differences: d, script: begin}
		}
	}
	return nil
}

// repeat reruns the command list of -fsmtest.seed, since the seed does not determine map order. It stops at a failure,
// after seedRepeats runs, or at the time limit.
func (rn *runner) repeat(seed uint64, until time.Time) {
	rn.t.Helper()
	if until.IsZero() {
		until = time.Now().Add(repeatTime)
	}
	for n := 1; n < seedRepeats && !rn.failed && time.Now().Before(until); n++ {
		rn.checkScript(rn.generate(seed))
	}
}
