package fsmtest

import (
	"bytes"
	"maps"
	"slices"
	"time"
)

// A map of two keys has its other order once in eight times. Such chance falls into any comparison, and looks like the work of that
// comparison's treatment. So a shrunk script is played many times without a treatment before a report names a cause.
const (
	chancePlays = 128
	latePlays   = 12
	chanceTime  = 2 * time.Second  // for a slow machine
	seedRepeats = 50               // of the list that -fsmtest.seed names
	repeatTime  = 20 * time.Second // for those, where Options.Seeds lifts the default limit
)

// byCause returns a finding under the way that explains it, or nil if that way has been told.
func (g *game) byCause(f *finding) *finding {
	if f == nil || len(f.differences) == 0 {
		return f
	}
	if f.way != repeating {
		f = g.orChance(f)
	}
	if f.way == repeating && !f.note && !g.isOverdue() { // a goroutine that Apply has left behind looks like chance
		if later := g.changesLater(f.script); later != nil {
			later.drawn, f = f.drawn, later
		}
	}
	if g.told[f.way] || f.note && g.noted[f.way] {
		return nil
	}
	return f
}

// orChance returns the finding, unless untreated machines differ in the same places. Then it returns their difference.
func (g *game) orChance(f *finding) *finding {
	var chance *finding
	known, first := maps.Clone(g.heard[f.way]), g.play(f.script, treatment{})
	for n, until := 0, g.after(chanceTime); n < chancePlays && time.Now().Before(until); n++ {
		next := g.play(f.script, treatment{})
		if d := g.judge(repeating, f.script, first, next, g.heard[f.way]); d != nil && len(d.differences) > 0 {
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
	if chance == nil || len(known.clean(where, slices.Clone(f.differences))) > 0 && g.try(f.way, f.script, known) != nil {
		return f
	}
	chance = g.shrink(chance, g.heard[f.way], g.after(shrinkTime))
	chance.drawn = f.drawn
	return chance
}

// changesLater returns a finding if the snapshots of one machine are seen to change after a command. It tries the beginnings of a script, too.
func (g *game) changesLater(s script) *finding {
	idle := g.listen(repeating, s)
	for n, until := 1, g.after(chanceTime); n <= latePlays && time.Now().Before(until); n++ {
		begin := script{entries: s.entries[:min(n, len(s.entries))]}
		begin.cut = len(begin.entries)
		var before, after []byte
		out := g.play(begin, treatment{rest: late.rest, atCut: func(r *replica, _ *host, _ script) *replica {
			before = r.save()
			time.Sleep(late.rest)
			after = r.save()
			return r
		}})
		if out.trouble != nil || bytes.Equal(before, after) {
			continue
		}
		known, rested := maps.Clone(idle), g.contents(after)
		known.add("", differences(rested, g.contents(out.last))) // what each snapshot has anew, such as its time
		if d := g.visible(known.clean("", differences(g.contents(before), rested))); len(d) > 0 {
			return &finding{way: waiting, where: inSnapshot, differences: d, script: begin}
		}
	}
	return nil
}

// repeat examines the list of -fsmtest.seed until it fails, since no seed decides the order of a map.
func (g *game) repeat(seed uint64, until time.Time) {
	g.t.Helper()
	if until.IsZero() {
		until = time.Now().Add(repeatTime)
	}
	for n := 1; n < seedRepeats && !g.failed && time.Now().Before(until); n++ {
		g.examine(g.draw(seed))
	}
}
