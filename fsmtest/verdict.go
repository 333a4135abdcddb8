//go:build go1.25

package fsmtest

import (
	"cmp"
	"slices"
	"time"
)

// clustered compares replicas of a cluster with a machine that is given the same log, entry by entry.
var clustered = &way{
	name:     "cluster",
	base:     treatment{},
	other:    treatment{atCut: restored},
	headline: "in a simulated cluster, a replica comes to another state than a machine that only applies the same log",
	sides:    [2]string{"from the log alone", "on the replica"},
	reason:   "The replica was started again, sent a snapshot, wrote one meanwhile, or its clock jumped. None of these may matter.",
	explains: true,
	pastime:  true,
}

// shelved compares the snapshots that a cluster has kept.
var shelved = &way{
	name:     "shelf",
	headline: "in a simulated cluster, a snapshot holds another state than the machine had when it was taken",
	sides:    [2]string{"when it was taken", "in the snapshot"},
	reason:   "A leader may send its snapshot to a machine that still writes one. Restore must leave that one alone.",
	pastime:  true,
}

// storiesOfSeed is how many short stories a seed has.
const storiesOfSeed = 4

// storyTries is how often a story is lived through before it counts as showing nothing: chance has its part in what a cluster does.
const storyTries = 4

// live has a cluster live through a story and judges it. It gives nil where all is well, or where the cluster did not come to rest.
func (g *game) live(steps []step, seed uint64) *finding {
	c := g.stage(steps, seed)
	defer c.end()
	s := c.script()
	f := g.review(c, s)
	if f == nil {
		return nil
	}
	f.script = s
	for i, s := range steps {
		f.story = append(f.story, g.tellStep(s)+c.tellCall(i))
	}
	return f
}

// review compares every life of every member with a machine that does nothing but apply the log.
func (g *game) review(c *cluster, s script) *finding {
	if c.wrong != nil {
		return &finding{way: clustered, trouble: c.wrong}
	}
	if c.late {
		return nil
	}
	movedAt.Store(realTime.Load())
	g.judged.Add(1)
	base := g.play(s, treatment{})
	if base.trouble != nil {
		return &finding{way: clustered, trouble: base.trouble}
	}
	for _, l := range c.lives {
		out := l.outcome(s, base)
		if f := g.judge(clustered, s, &outcome{answers: base.answers, last: base.last}, out, g.heard[clustered]); f != nil && !f.note {
			return f
		}
	}
	if f := g.reviewShelves(c, s); f != nil {
		return f
	}
	return g.reviewCalls(c, s)
}

// reviewShelves compares the snapshots that members have kept with those of a machine that had applied as much and wrote them at once.
func (g *game) reviewShelves(c *cluster, s script) *finding {
	var kept []*saved
	for _, m := range c.members {
		kept = append(kept, m.shelf.kept...)
	}
	slices.SortFunc(kept, func(a, b *saved) int { return cmp.Compare(a.meta.Index, b.meta.Index) })
	t := newHost(g.t)
	defer t.close()
	r, fed := g.replica(t, treatment{}, len(s.entries)), 0
	for _, k := range kept {
		from := fed
		for fed < len(s.entries) && s.entries[fed].index <= k.meta.Index {
			fed++
		}
		r.feed(s.entries, from, fed)
		if f := g.judge(shelved, s, &outcome{last: r.save()}, &outcome{last: k.data}, g.heard[clustered]); f != nil && !f.note {
			return f
		}
	}
	return nil
}

// outcome is what a life has come to. What it has not done is as in base.
func (l *life) outcome(s script, base *outcome) *outcome {
	out := &outcome{answers: make([]*image, len(s.entries)), last: base.last}
	l.mu.Lock()
	for i, e := range s.entries {
		out.answers[i] = base.answers[i]
		if answer, ok := l.answers[e.index]; ok {
			out.answers[i] = answer
		}
	}
	l.mu.Unlock()
	if l.m.ready() == l && !l.m.gone {
		r := &replica{g: l.m.c.g, fsm: l.machine, outcome: out}
		out.last = r.save()
	}
	return out
}

// cluster looks whether the machine fails in the stories of a seed. What is found must be found again to count. It is told at once, and again with fewer
// steps: the machine may hang meanwhile.
func (g *game) cluster(seed uint64, tell teller) (found bool) {
	stories := uint64(storiesOfSeed)
	if g.Client != nil {
		stories *= 2 // every other one is for clients
	}
	for part := range stories {
		chance := seed*stories + part
		steps := g.story(chance)
		f := g.live(steps, chance)
		if f == nil {
			continue
		}
		if f.trouble == nil && f.call == nil {
			g.heard[clustered] = g.listen(clustered, f.script)
		}
		if f = g.relive(steps, chance, f); f != nil {
			f.drawn = len(steps)
			tell(f, seed)
			tell(g.shorten(steps, chance, f), seed)
			return true
		}
	}
	return false
}

// relive gives a finding of the same kind, if the steps lead to one.
func (g *game) relive(steps []step, seed uint64, f *finding) *finding {
	for range storyTries {
		if next := g.live(steps, seed); next != nil && f.like(next) {
			return next
		}
	}
	return nil
}

// shorten leaves out the steps that a finding does not need.
func (g *game) shorten(steps []step, seed uint64, f *finding) *finding {
	drawn, until := len(steps), realTime.Load()+int64(storyShrinkTime)
	for size := (len(steps) + 1) / 2; size > 0 && realTime.Load() < until; {
		smaller := false
		for from := len(steps) - size; from > -size && realTime.Load() < until; from -= size {
			fewer := slices.Delete(slices.Clone(steps), max(from, 0), min(from+size, len(steps)))
			if next := g.relive(fewer, seed, f); next != nil {
				steps, f, smaller = fewer, next, true
				from = min(from, len(steps))
			}
		}
		if size = min(size, len(steps)); !smaller || size > 1 {
			size /= 2
		}
	}
	f.drawn = drawn
	return f
}

// repeats is how often a single seed is gone through. It is there to repeat a failure: in some stories, the order of goroutines decides whether that shows.
const repeats = 16

// inClusters looks at one seed after the other. It begins none when its time is over.
func (g *game) inClusters(e errand, tell teller) {
	rounds := 1
	if e.First == e.Last {
		rounds = repeats
	}
	for range rounds {
		for seed := e.First; seed <= e.Last && (e.Most == 0 || time.Duration(realTime.Load()) < e.Most); seed++ {
			if g.cluster(seed, tell) {
				return
			}
		}
	}
}
