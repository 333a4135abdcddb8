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

// A path is a hash of the goals that one entry reaches. A deep defect lies behind several rare paths, so walks continue
// from the logs that have found such paths. These logs are the waypoints.

const (
	// maxWaypoints bounds the memory of a long search. Beyond it, a new waypoint evicts an older one.
	maxWaypoints = 2048
	// maxFeatures bounds featureLengths likewise. At that size it is cleared, and all paths count as new again.
	maxFeatures = 1 << 20
	// manyRepeats is the number of repeats in one log from which a path may be filling a ring or a quota.
	manyRepeats = 8
)

// waypoint is a log whose last entry has taken a new path, or a known path more often or much sooner than any log
// before. A path also gets a few waypoints with other histories, since its first may be a special case.
type waypoint struct {
	TimedLog
	// paths has the path of each successful command.
	paths []uint64
	// goals has the goals of the last command.
	goals []int
	// visits counts the walks that chooseToContinue has sent here.
	visits int
	// positions maps each fsmprogram.Generator that has seen the log to its Position at the log's end.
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

// waypoints is the part of the frontier from which walks continue.
type waypoints struct {
	points []*waypoint
	// featureLengths has, for each feature, the length of the last log that has set a record for it. A feature is a
	// hash of a path and its rough number of repeats in one log.
	featureLengths map[uint64]int
	// pathCounts counts the entries that have taken each path, in all walks.
	pathCounts map[uint64]int
	// pathTimesLast counts the judged waypoints that end in each path.
	pathTimesLast map[uint64]int
	// changedAtEnd has the blocks that an upgrade changes, and that the last entry of some waypoint has run.
	changedAtEnd []int
}

// addWaypoint counts the path of a log's last command, and makes the log a waypoint if it is worth continuing.
// Otherwise it returns nil. times is the number of occurrences of that path in paths, and goals has the last command's
// goals.
func (f *Frontier) addWaypoint(log TimedLog, paths []uint64, times int, goals []int) *waypoint {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.featureLengths) == maxFeatures {
		clear(f.featureLengths)
		clear(f.pathCounts)
		clear(f.pathTimesLast)
	}

	// Each of the first few repeats is a new feature, and later about every fourth.
	path := paths[len(paths)-1]
	feature := image.Mix(path, uint64(2*math.Log2(float64(times)))+uint64(times/4))
	f.pathCounts[path]++
	switch length, isKnown := f.featureLengths[feature]; {
	case !isKnown, times == 1 && 2*len(log.Entries) <= length:
		// The feature is new, or this log reaches the path in at most half as many entries.
		f.featureLengths[feature] = len(log.Entries)
	case times > 1, !isEarlyPowerOfTwo(f.pathCounts[path]), len(log.Entries) > fsmlog.LongestMix:
		// A known feature gets only a few further waypoints: short logs that take its path for the first time.
		return nil
	}

	p := &waypoint{TimedLog: log, paths: slices.Clip(paths), goals: goals}
	if len(f.points) == maxWaypoints {
		n := int(feature % maxWaypoints)
		f.points = slices.Delete(f.points, n, n+1)
	}
	f.points = append(f.points, p)

	for _, goal := range goals {
		if f.isChanged(goal) && !slices.Contains(f.changedAtEnd, goal) {
			f.changedAtEnd = append(f.changedAtEnd, goal)
		}
	}
	return p
}

// HasWaypoints reports whether any command has succeeded in a walk.
func (f *Frontier) HasWaypoints() (has bool) {
	f.update(func() { has = len(f.points) > 0 })
	return has
}

// forget removes a waypoint whose log fails when it is replayed.
func (f *Frontier) forget(p *waypoint) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.points = slices.DeleteFunc(f.points, func(other *waypoint) bool { return other == p })
	f.hasDiverged = true
}

// chooseToContinue returns a waypoint of fewer than longest entries as the prefix of a walk, or nil. It prefers short
// waypoints that end in a rare path and have had few visits.
func (f *Frontier) chooseToContinue(longest int, random *rand.Rand) *waypoint {
	f.mu.Lock()
	defer f.mu.Unlock()
	chosen := f.choose(longest, random, func(p *waypoint) float64 {
		return 1 / math.Sqrt(float64((1+f.pathCounts[p.lastPath()])*(8+len(p.Entries)))) / float64(1+p.visits)
	})
	if chosen == nil {
		return nil
	}

	// Filling a ring or a quota takes one path many times. Of a path's waypoints, the newest tends to repeat it most.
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

// chooseToJudge is like chooseToContinue, for a log whose state the checks compare at the waypoint's end. It prefers
// goals and paths that have seldom come last before a comparison, since a later entry may undo their effects.
func (f *Frontier) chooseToJudge(longest int, random *rand.Rand) *waypoint {
	f.mu.Lock()
	defer f.mu.Unlock()
	chosen := f.choose(longest, random, func(p *waypoint) float64 {
		fewest := math.MaxInt32
		for _, n := range p.goals {
			fewest = min(fewest, f.goals[n].timesLast)
		}
		return math.Pow(float64(1+fewest), -2) * math.Pow(float64(1+f.pathTimesLast[p.lastPath()]), -4) *
			math.Pow(float64(16+len(p.Entries)), -2)
	})
	if chosen != nil {
		f.pathTimesLast[chosen.lastPath()]++
		for _, n := range chosen.goals {
			f.goals[n].timesLast++
		}
	}
	return chosen
}

// choose returns a waypoint of fewer than longest entries, with a probability in proportion to its weight, or nil. In
// the search of an upgrade, half of the choices favour the waypoints that end in one random changed block.
func (f *Frontier) choose(longest int, random *rand.Rand, weightOf func(*waypoint) float64) (chosen *waypoint) {
	const favour = 1000
	favoured := -1
	if len(f.changedAtEnd) > 0 && random.IntN(2) == 0 {
		favoured = f.changedAtEnd[random.IntN(len(f.changedAtEnd))]
	}

	// This is weighted reservoir sampling.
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
