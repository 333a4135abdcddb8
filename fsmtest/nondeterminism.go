package fsmtest

import (
	"bytes"
	"maps"
	"slices"
	"time"
)

// A map of two keys iterates in the other order one time in eight. Such nondeterminism can show up in any check and be
// blamed on its variant. So a shrunk script is played many times without a variant before a report names a cause.
const (
	baselinePlays = 128
	latePlays     = 12
	baselineTime  = 2 * time.Second  // for a slow machine
	seedRepeats   = 50               // of the list that -fsmtest.seed names
	repeatTime    = 20 * time.Second // for those, where Options.Seeds lifts the default limit
)

// byCause attributes a finding to the check that explains it. It returns nil if that check has already been reported.
func (rn *runner) byCause(f *finding) *finding {
	if f == nil || len(f.differences) == 0 {
		return f
	}
	if f.check != repeating {
		f = rn.orNondeterminism(f)
	}
	if f.check == repeating && !f.note && !rn.isOverdue() { // a goroutine leaked by Apply looks like nondeterminism
		if later := rn.changesLater(f.script); later != nil {
			later.drawn, f = f.drawn, later
		}
	}
	if rn.told[f.check] || f.note && rn.noted[f.check] {
		return nil
	}
	return f
}

// orNondeterminism returns the finding, unless identically treated machines differ at the same paths. In that case it
// returns their difference.
func (rn *runner) orNondeterminism(f *finding) *finding {
	var chance *finding
	known, first := maps.Clone(rn.heard[f.check]), rn.play(f.script, variant{})
	for n, until := 0, rn.after(baselineTime); n < baselinePlays && time.Now().Before(until); n++ {
		next := rn.play(f.script, variant{})
		if d := rn.judge(repeating, f.script, first, next, rn.heard[f.check]); d != nil && len(d.differences) > 0 {
			known.learn(first, next)
			if chance == nil || chance.note {
				chance = d
			}
		}
	}
	where := ""
	if f.where == inAnswers {
		where = "answer"
	}
	if chance == nil || len(known.clean(where, slices.Clone(f.differences))) > 0 && rn.try(f.check, f.script, known) != nil {
		return f
	}
	chance = rn.shrink(chance, rn.heard[f.check], rn.after(shrinkTime))
	chance.drawn = f.drawn
	return chance
}

// changesLater returns a finding if a machine's snapshot changes when a later command is applied. It also tries
// prefixes of the script.
func (rn *runner) changesLater(s script) *finding {
	idle := rn.listen(repeating, s)
	for n, until := 1, rn.after(baselineTime); n <= latePlays && time.Now().Before(until); n++ {
		begin := script{entries: s.entries[:min(n, len(s.entries))]}
		begin.cut = len(begin.entries)
		var before, after []byte
		out := rn.play(begin, variant{rest: late.rest, atCut: func(r *replica, _ *host, _ script) *replica {
			before = r.save()
			time.Sleep(late.rest)
			after = r.save()
			return r
		}})
		if out.trouble != nil || bytes.Equal(before, after) {
			continue
		}
		known, rested := maps.Clone(idle), rn.contents(after)
		// values that differ in every snapshot, such as its time
		known.add("", differences(rested, rn.contents(out.last)))
		if d := rn.visible(known.clean("", differences(rn.contents(before), rested))); len(d) > 0 {
			return &finding{check: waiting, where: inSnapshot, differences: d, script: begin}
		}
	}
	return nil
}

// repeat reruns the command list of -fsmtest.seed until it fails, since the seed does not determine map order.
func (rn *runner) repeat(seed uint64, until time.Time) {
	rn.t.Helper()
	if until.IsZero() {
		until = time.Now().Add(repeatTime)
	}
	for n := 1; n < seedRepeats && !rn.failed && time.Now().Before(until); n++ {
		rn.examine(rn.draw(seed))
	}
}
