package fsmtest

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// request is one operation as its client saw it.
type request struct {
	operation    []byte
	began, ended int          // logical times; ended is the constant never if the outcome is unknown
	answer       *image.Image // nil if there was no response
	step         int          // index of the operation's step in the scenario
	replica      int          // number of the replica that answered
}

const never = math.MaxInt

// mismatch is the evidence that a history is not linearizable. request is a request that could not be appended to the
// longest partial linearization found. want is the model's response at that point, which differs from the one that the
// client received.
type mismatch struct {
	*request
	want *image.Image
}

// linearizer searches for a linearization: an order of all calls in which a model returns the same answers. It
// backtracks as Wing and Gong do ("Testing and Verifying Concurrent Objects", 1993), and skips configurations that it
// has seen: the same set of calls with the same resulting state (Lowe, "Testing for linearizability", 2017).
type linearizer struct {
	runner   *runner
	calls    []*request // calls with a response first; the others are tried only if nothing else fits
	done     []bool
	order    []*request // the calls linearized so far
	seen     map[[2]uint64]bool
	tries    int // the remaining search budget
	best     int // length of the longest partial linearization that ended in a mismatch
	mismatch mismatch
}

// linearizerSteps limits the steps of the search for a linearization. A history that needs more is undecided.
const linearizerSteps = 20_000

// checkLinearizable checks whether the calls are linearizable with respect to the client's model. If they are not, it
// returns a call whose response does not fit. decided is false if the search reached its limit without a result.
func (rn *runner) checkLinearizable(calls []*request) (wrong *mismatch, decided bool) {
	calls = slices.Clone(calls)
	slices.SortStableFunc(calls, func(a, b *request) int { return cmp.Compare(a.ended/never, b.ended/never) })
	s := &linearizer{runner: rn, calls: calls, done: make([]bool, len(calls)), seen: map[[2]uint64]bool{}, tries: linearizerSteps, best: -1}
	if s.search(0, nil) {
		return nil, s.tries >= 0
	}
	return &s.mismatch, true
}

// search extends the partial linearization s.order. It returns true if it completes the order, and also if s.tries runs
// out. sum is a hash of the set of calls in s.order. model has those calls applied, or is nil if it must be rebuilt.
func (s *linearizer) search(sum uint64, model Model) bool {
	next := never // earliest end of a remaining call; only calls that began before it can come next
	for i, c := range s.calls {
		if !s.done[i] {
			next = min(next, c.ended)
		}
	}
	if next == never {
		return true // the remaining calls may never have taken effect
	}
	for i, c := range s.calls {
		if s.done[i] || c.began > next {
			continue
		}
		if s.tries--; s.tries < 0 {
			return true
		}
		movedAt.Store(realTime.Load())
		if model == nil {
			model = s.replay()
		}
		before := s.runner.stateOf(model)
		answer := s.runner.rule.Reply(model.Do(bytes.Clone(c.operation)))
		after := s.runner.stateOf(model)
		switch {
		case c.answer != nil && len(s.runner.differences(answerRoot, nil, answer, c.answer)) > 0:
			if len(s.order) > s.best && c.ended == next {
				s.best, s.mismatch = len(s.order), mismatch{c, answer}
			}
		case c.answer == nil && before == after:
			// A call without a response that leaves the model unchanged need not be linearized.
		default:
			spot := [2]uint64{sum + image.Mix(uint64(i)+1, 1), after}
			if s.seen[spot] {
				break
			}
			s.seen[spot], s.done[i], s.order = true, true, append(s.order, c)
			if s.search(spot[0], model) {
				return true
			}
			s.done[i], s.order = false, s.order[:len(s.order)-1]
		}
		model = nil
	}
	return false
}

// replay returns a new model with the calls linearized so far applied.
func (s *linearizer) replay() Model {
	model := s.runner.Client.Model()
	for _, c := range s.order {
		model.Do(bytes.Clone(c.operation))
	}
	return model
}

// stateOf returns a hash of a model. Models with equal hashes must answer alike, so the layout of containers counts.
func (rn *runner) stateOf(m Model) uint64 { return rn.rule.SumWithLayout(m) }
