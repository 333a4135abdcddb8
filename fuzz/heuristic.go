package fuzz

import (
	"maps"
	"weak"
)

// heuristic is one way to steer a walk. Each worker has its own values, which hold all that only the heuristic needs.
// To add one, implement this interface and add a line to newHeuristics. To switch one off, remove its line.
type heuristic interface {
	// apply is called whenever a walk reaches the heuristic's stage, and decides by itself whether to act. If it
	// returns done or an error, the later heuristics of the stage are skipped. It must take its random numbers from
	// w.generator, and return every error of a step, since violations are errors too.
	apply(w *walker, tn *turn) (done bool, err error)
}

// stage is a point in a walk at which heuristics are consulted. Each comment names the fields of turn that are set.
type stage uint8

const (
	// stageStart begins a walk: from, which may be nil, and length. Unless one is done, it begins at the initial state.
	stageStart stage = iota
	// stageShorten comes before a walk uses the history of a milestone: from and urgent.
	stageShorten
	// stageResume goes to a milestone: from. Unless one is done, its saved state is restored.
	stageResume
	// stagePursue follows stageResume: from.
	stagePursue
	// stageMove takes one step of a walk. Unless one is done, the step is an attempt to call a method.
	stageMove
	// stageTried follows each try of a call, before a failed one is undone: last.
	stageTried
	// stageRefused comes before a failed call is varied: last. A heuristic that tries a call sets last, and is done.
	stageRefused
	// stageBlocked follows the last variation if all have failed: request and last, which a heuristic may replace.
	stageBlocked
	// stageAccepted may replace a successful call by another: request and last. A heuristic whose last call has failed
	// is done.
	stageAccepted
	// stageRecorded follows the addition of a successful call to the history: last.
	stageRecorded
	// stageFollowUp ends a successful attempt that is not a remedy: last.
	stageFollowUp
)

// turn is what a heuristic is told at its stage.
type turn struct {
	// from is the milestone from which the walk starts. urgent is set if its history is needed in short form.
	from   *milestone
	urgent bool
	// length is the number of steps that the walk takes after its start. A heuristic may change it.
	length int
	// request is what the current attempt is for, and last its latest result.
	request request
	last    tried
}

// staged is a heuristic with its stage.
type staged struct {
	stage stage
	heuristic
}

// newHeuristics returns the heuristics of one worker. Those of a stage are consulted in this order. They share the
// worker's random numbers, so any change here changes what a seed finds.
func newHeuristics() []staged {
	return []staged{
		{stageStart, startAfterRefusal{}},
		{stageStart, startAtMilestone{}},
		{stageStart, startInCorpus{}},
		{stageShorten, &shortener{}},
		{stageResume, rework{}},
		{stagePursue, &chains{}},
		{stagePursue, retryError{}},
		{stageMove, waits{}},
		{stageMove, upgrades{}},
		{stageMove, rests{}},
		{stageMove, splices{}},
		{stageMove, repeats{}},
		{stageTried, &gapMeter{amountSites: map[uint32]bool{}}},
		{stageRefused, &checkPasser{}},
		{stageBlocked, &remedies{}},
		{stageAccepted, probes{}},
		{stageAccepted, extremes{}},
		{stageRecorded, pathMilestones{}},
		{stageRecorded, pairMilestones{}},
		{stageRecorded, gapMilestones{}},
		{stageFollowUp, overlaps{}},
	}
}

// sideTable holds a heuristic's own state for each of the objects that heuristics share, such as milestones. It does
// not keep the objects alive: beyond their limits, milestones are created for one use. The zero value is
// empty.
type sideTable[K, V any] struct {
	values  map[weak.Pointer[K]]*V
	sweepAt int
}

// of returns the state for an object. It begins as the zero value.
func (t *sideTable[K, V]) of(object *K) *V {
	key := weak.Make(object)
	if v := t.values[key]; v != nil {
		return v
	}

	if t.values == nil {
		t.values = map[weak.Pointer[K]]*V{}
	}
	if len(t.values) >= t.sweepAt {
		maps.DeleteFunc(t.values, func(k weak.Pointer[K], _ *V) bool { return k.Value() == nil })
		t.sweepAt = 2*len(t.values) + 64
	}
	v := new(V)
	t.values[key] = v
	return v
}
