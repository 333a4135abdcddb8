//go:build go1.25

package fsmtest

import (
	"slices"
	"time"
)

const (
	storiesOfSeed = 4
	storyTries    = 4   // how often a story is lived through before it counts as showing nothing
	shrinkRuns    = 300 // of an exact process, which must not decide by real time
)

// inClusters looks at one seed after the other. It begins none when its time is over.
func (g *game) inClusters(e errand, tell teller) {
	for range e.Rounds {
		for seed := e.First; seed <= e.Last && (e.Most == 0 || time.Duration(realTime.Load()) < e.Most); seed++ {
			s, f := g.failingStory(seed)
			if f == nil {
				continue
			}
			shown := func(f *finding) {
				f.drawn = len(s.steps)
				tell(f, seed)
			}
			shown(f) // at once: the machine may hang while the story is shortened
			if e.Manner != exactSearch {
				g.shortener(e.Manner, shown).shorten(s, f)
			}
			return
		}
	}
}

// failingStory returns the first story of a seed in which the machine fails. What is found must be found again to count.
func (g *game) failingStory(seed uint64) (story, *finding) {
	stories := uint64(storiesOfSeed)
	if g.Client != nil {
		stories *= 2 // every other one is for clients
	}
	for part := range stories {
		s := g.story(seed*stories + part)
		f := g.live(s)
		if f == nil {
			continue
		}
		if f.trouble == nil && f.call == nil {
			g.heard[clustered] = g.listen(clustered, f.script)
			if len(g.heard[clustered].clean("", slices.Clone(f.differences))) == 0 { // all was noise, and may have hidden something
				if f = g.live(s); f == nil {
					continue
				}
			}
		}
		if f = g.relive(s, f, storyTries); f != nil {
			return s, f
		}
	}
	return story{}, nil
}

// relive returns a finding of the same kind, if the story leads to one.
func (g *game) relive(s story, f *finding, tries int) *finding {
	for range tries {
		if next := g.live(s); next != nil && f.like(next) {
			return next
		}
	}
	return nil
}

// shortener leaves out the steps that a finding does not need.
type shortener struct {
	g     *game
	tries int         // of each candidate
	more  func() bool // another candidate may be tried
	shown func(*finding)
}

func (g *game) shortener(m manner, shown func(*finding)) shortener {
	if m == exactShrink {
		runs := 0
		return shortener{g, 1, func() bool { runs++; return runs <= shrinkRuns }, shown}
	}
	until := realTime.Load() + int64(storyShrinkTime)
	return shortener{g, storyTries, func() bool { return realTime.Load() < until }, shown}
}

// shorten tries to leave out halves, quarters and so on, until a whole pass gains nothing. It shows each shorter story that fails.
func (h shortener) shorten(s story, f *finding) {
	for before := 0; before != len(s.steps); {
		before = len(s.steps)
		for size := (before + 1) / 2; size > 0; size /= 2 {
			for to := len(s.steps); to > 0 && h.more(); to -= size {
				fewer := s.without(max(to-size, 0), to)
				if next := h.g.relive(fewer, f, h.tries); next != nil {
					s = fewer
					h.shown(next)
				}
			}
		}
	}
}
