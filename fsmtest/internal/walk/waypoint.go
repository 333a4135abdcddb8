package walk

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// A path is a hash of the goals that one entry reaches. A deep defect lies behind several rare ones, so walks go on
// from the logs that have found them.

const (
	// These bound the memory of a long search. Beyond them, older waypoints give way, and paths count as new again.
	maxWaypoints, maxFeatures = 2048, 1 << 20
	// manyRepeats is the number of times from which on a path may be filling a ring or a quota.
	manyRepeats = 8
)

// waypoint is a log whose last entry has taken a new path, or a known one more often or much sooner than before.
// A path also has a few with other histories, since its first may be a special case.
type waypoint struct {
	Route
	// paths has the path of each successful command, and goals has the goals of the last command.
	paths []uint64
	goals []int
	// visits counts the walks that have begun here.
	visits int
	// positions has the Position at its end for each Generator that has been there.
	positions sync.Map
}

// positionOf returns a generator's Position at the waypoint. p may be nil.
func (p *waypoint) positionOf(g fsmprogram.Generator) (position any, isKnown bool) {
	if p == nil {
		return nil, false
	}
	return p.positions.Load(g)
}

func (p *waypoint) lastPath() uint64 { return p.paths[len(p.paths)-1] }

// waypoints is the part of the frontier from which walks go on.
type waypoints struct {
	points []*waypoint
	// features has the length of the last waypoint for each hash of a path with its rough number in one log.
	features map[uint64]int
	// uses counts the entries that have taken each path, and ends the judged waypoints that end in it.
	uses, ends map[uint64]int
	// changedEnds has the changed blocks in which a waypoint has ended.
	changedEnds []int
}

// addWaypoint counts the last of the paths of a log, which has it so many times. It returns nil unless that is new.
func (f *Frontier) addWaypoint(log Route, paths []uint64, times int, goals []int) *waypoint {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.features) == maxFeatures {
		clear(f.features)
		clear(f.uses)
		clear(f.ends)
	}

	// Each of the first repeats counts, and later about every fourth.
	path := paths[len(paths)-1]
	feature := image.Mix(path, uint64(2*math.Log2(float64(times)))+uint64(times/4))
	f.uses[path]++
	switch length, isKnown := f.features[feature]; {
	case !isKnown, times == 1 && 2*len(log.Entries) <= length:
		f.features[feature] = len(log.Entries)
	case times > 1, !isEarlyPowerOfTwo(f.uses[path]), len(log.Entries) > fsmlog.LongestMix:
		return nil
	}

	p := &waypoint{Route: log, paths: slices.Clip(paths), goals: goals}
	if len(f.points) == maxWaypoints {
		n := int(feature % maxWaypoints)
		f.points = slices.Delete(f.points, n, n+1)
	}
	f.points = append(f.points, p)

	for _, goal := range goals {
		if f.isChanged(goal) && !slices.Contains(f.changedEnds, goal) {
			f.changedEnds = append(f.changedEnds, goal)
		}
	}
	return p
}

// HasWaypoints reports whether any command has succeeded in a walk.
func (f *Frontier) HasWaypoints() (has bool) {
	f.update(func() { has = len(f.points) > 0 })
	return has
}

// forget removes a waypoint whose entries do not lead to it.
func (f *Frontier) forget(p *waypoint) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.points = slices.DeleteFunc(f.points, func(other *waypoint) bool { return other == p })
	f.hasDiverged = true
}

// toContinue returns a waypoint of fewer than so many entries for a walk, or nil. It prefers short ones that end in a
// rare path, and have had few visits.
func (f *Frontier) toContinue(longest int, random *rand.Rand) *waypoint {
	f.mu.Lock()
	defer f.mu.Unlock()
	chosen := f.choose(longest, random, func(p *waypoint) float64 {
		return 1 / math.Sqrt(float64((1+f.uses[p.lastPath()])*(8+len(p.Entries)))) / float64(1+p.visits)
	})
	if chosen == nil {
		return nil
	}

	// A ring or a quota needs one path many times. Of a path's waypoints, the last has it most often.
	if random.IntN(8) == 0 {
		for _, p := range f.points {
			if p.lastPath() == chosen.lastPath() && len(p.Entries) < longest {
				chosen = p
			}
		}
	}
	chosen.visits++
	return chosen
}

// toJudge is like toContinue, for a log whose state is compared at the waypoint. It prefers goals and paths that have
// seldom been last, since a later entry may undo what they have done.
func (f *Frontier) toJudge(longest int, random *rand.Rand) *waypoint {
	f.mu.Lock()
	defer f.mu.Unlock()
	chosen := f.choose(longest, random, func(p *waypoint) float64 {
		fewest := math.MaxInt32
		for _, n := range p.goals {
			fewest = min(fewest, f.goals[n].ends)
		}
		return math.Pow(float64(1+fewest), -2) * math.Pow(float64(1+f.ends[p.lastPath()]), -4) *
			math.Pow(float64(16+len(p.Entries)), -2)
	})
	if chosen != nil {
		f.ends[chosen.lastPath()]++
		for _, n := range chosen.goals {
			f.goals[n].ends++
		}
	}
	return chosen
}

// choose returns a waypoint of fewer than so many entries, with a probability in proportion to its weight, or nil.
// Half of the choices of an upgrade favour those that end in one of the changed blocks.
func (f *Frontier) choose(longest int, random *rand.Rand, weightOf func(*waypoint) float64) (chosen *waypoint) {
	const favour = 1000
	favoured := -1
	if len(f.changedEnds) > 0 && random.IntN(2) == 0 {
		favoured = f.changedEnds[random.IntN(len(f.changedEnds))]
	}

	sum := 0.0
	for _, p := range f.points {
		if len(p.Entries) >= longest {
			continue
		}
		weight := weightOf(p)
		if favoured >= 0 && slices.Contains(p.goals, favoured) {
			weight *= favour
		}
		if sum += weight; random.Float64()*sum <= weight {
			chosen = p
		}
	}
	return chosen
}
