package fuzz

import (
	"maps"
	"weak"
)

// heuristic is a plug-in that steers a walk: the strategy that builds a sequence of successful calls, one move at a
// time (see walk.go). A walk often starts at a milestone, which is a saved state with the history of moves that led to
// it.
//
// Each worker has its own instance of each heuristic. To add one, implement this interface and add a line to
// newHeuristics. To switch one off, remove its line.
type heuristic interface {
	// apply is called whenever a walk reaches the heuristic's stage, and decides by itself whether to act. If it
	// returns done or an error, the later heuristics of the stage are skipped. It must take its random numbers from
	// w.generator, and return every error of a step, since violations are errors too.
	apply(w *walker, sc *stageContext) (done bool, err error)
}

// stage is a point in a walk at which heuristics run. Each comment names the fields of stageContext that are set.
type stage uint8

const (
	// stageStart chooses where a walk begins. If no heuristic is done, that is the initial state. Fields: from, which
	// may be nil, and length.
	stageStart stage = iota
	// stageShorten comes before a walk uses the history of a milestone. Fields: from and urgent.
	stageShorten
	// stageResume goes to a milestone. If no heuristic is done, its saved state is restored. Field: from.
	stageResume
	// stageMove makes one move of a walk. If no heuristic is done, the move is an attempt to call a method.
	stageMove
	// stageTried follows each try of a call, before a failed call is undone. Field: last.
	stageTried
	// stageRefused comes before a failed call is mutated. A heuristic that tries a call of its own replaces last, and
	// is done. Field: last.
	stageRefused
	// stageBlocked is reached if all mutations of a call have failed. Fields: request, and last, which a heuristic may
	// replace.
	stageBlocked
	// stageAccepted may replace a successful call by another. A heuristic whose last call has failed is done. Fields:
	// request and last.
	stageAccepted
	// stageRecorded follows the addition of a successful call to the history. Field: last.
	stageRecorded
	// stageFollowUp ends a successful attempt, unless that was a setup call for another (see precondition.go). Field:
	// last.
	stageFollowUp
)

// stageContext is the input of the heuristics of one stage.
type stageContext struct {
	// from is the milestone at which the walk starts.
	from *milestone
	// urgent is set if the history of from must be shortened even beyond the budget for shortening.
	urgent bool
	// length is the number of moves that the walk makes after its start. A heuristic may change it.
	length int
	// request describes the current attempt.
	request attemptRequest
	// last is the result of the attempt's latest call.
	last tryResult
}

// stagedHeuristic is a heuristic with the stage at which it runs.
type stagedHeuristic struct {
	stage stage
	heuristic
}

// newHeuristics returns the heuristics of one worker. The heuristics of a stage run in this order. They share the
// worker's random numbers, so any change here changes what a seed finds.
func newHeuristics() []stagedHeuristic {
	return []stagedHeuristic{
		{stageStart, startAfterRefusal{}},
		{stageStart, startAtMilestone{}},
		{stageStart, startInCorpus{}},
		{stageShorten, &shortener{}},
		{stageResume, historyMutator{}},
		{stageMove, waitMove{}},
		{stageMove, upgradeMove{}},
		{stageMove, restMove{}},
		{stageMove, spliceMove{}},
		{stageMove, repetitionMove{}},
		{stageTried, &distanceMeter{amountSites: map[uint32]bool{}}},
		{stageRefused, &boundarySolver{}},
		{stageBlocked, &preconditionSolver{}},
		{stageAccepted, successMutator{}},
		{stageAccepted, limitPusher{}},
		{stageRecorded, pathMilestones{}},
		{stageRecorded, pairMilestones{}},
		{stageRecorded, distanceMilestones{}},
		{stageFollowUp, callOverlapper{}},
	}
}

// sideTable holds a heuristic's private state for each shared object, such as a milestone. Its keys are weak pointers,
// since milestones beyond maxMilestones are created for one use and must be freed. The zero value is empty.
type sideTable[K, V any] struct {
	values map[weak.Pointer[K]]*V
	// sweepAt is the size of values at which the keys of freed objects are next deleted.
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
