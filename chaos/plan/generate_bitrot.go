package plan

import (
	"math/rand/v2"
	"slices"
	"time"
)

// CorruptPage needs a replica that has just started from a checkpoint, in an otherwise healthy cluster. At a random
// time it would seldom find one, so it gets an episode of its own.

// corruptPageShare is the fraction of plans that try to add that episode.
const corruptPageShare = 0.25

// wantsCorruptPage reports whether the plan of a seed gets the episode. The choice has its own random stream, so that
// the other plans do not depend on it.
func wantsCorruptPage(seed uint64) bool {
	const stream = 0x70616765
	return rand.New(rand.NewPCG(seed, stream)).Float64() < corruptPageShare
}

// addCorruptPage adds the episode at the given time, if the plan still wants it and a replica probably has a checkpoint.
// It returns the time at which the next episode can begin.
func (g *generator) addCorruptPage(p *Plan, at time.Duration) time.Duration {
	if !g.corruptsPage || len(p.Faults)+3 > MaxFaults {
		return at
	}
	one := g.listed(1)
	if !p.Replicas[one.Nodes[0]-1].checkpointsBy(p, at) {
		return at
	}

	election := p.Cluster.Election
	faults := []Fault{{Kind: Restart, At: at, For: restartTakes, Nodes: one}}
	next := at + restartTakes + election
	if g.allows(Transfer) && !g.shape.Command && g.chance(0.5) { // a leader's wrong root would stop all others
		faults = append(faults, Fault{Kind: Transfer, At: next, To: one})
		next += election / 2
	}
	corrupt := Fault{Kind: CorruptPage, At: next, For: election, Nodes: one}
	if g.dense() { // real processes take longer to start and to catch up
		corrupt.For *= 3
	}
	faults = append(faults, corrupt)

	end := corrupt.End() + p.Time.Window
	crowdsOut := g.dense() && end-at > p.Time.Run/5 // most of a short run is for other faults
	if crowdsOut || !g.try(p, faults...) {
		return at
	}
	g.corruptsPage = false
	g.pageEpisode = faults
	return end
}

// listPageEpisode adds the episode's kinds to the plan's enabled ones. It runs last, since other episodes pick from
// that list.
func (g *generator) listPageEpisode(p *Plan) {
	for _, f := range g.pageEpisode {
		if !slices.Contains(p.Drawn.Kinds, f.Kind) {
			p.Drawn.Kinds = append(p.Drawn.Kinds, f.Kind)
		}
	}
}
