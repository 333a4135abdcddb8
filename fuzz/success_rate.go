package fuzz

import (
	"math"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// This file chooses the method that a walk (see walk.go) calls next. Most methods can succeed only in some states, and
// a try elsewhere is wasted. So is another success in a state where the method has often succeeded. A walk cannot see
// the application's state, so it tells states apart by the moves that led to them.

// abstractState stands for all states after similar histories. Only waits, the first call, and calls of methods that
// need earlier moves change it.
type abstractState struct {
	// lastCall is a hash of the method of the newest such call. Its lowest bit is set if time has passed since.
	lastCall uint64
	// allCalls is a hash of all such calls and waits, with the calls' paths through the code, in any order.
	allCalls uint64
}

// successRates learns in which abstract states each method succeeds, and chooses the method to call next.
type successRates struct {
	w     *walker
	rates map[uint64]rate // see keys
}

// maxSuccessRates limits successRates.rates.
const maxSuccessRates = 1 << 18

// endState returns the abstract state after the moves of h, which may be nil.
func (h *history) endState() abstractState {
	if h == nil {
		return abstractState{}
	}
	return h.state
}

// afterCall returns the abstract state after the successful call t.
func (p *successRates) afterCall(t tryResult) abstractState {
	w := p.w
	s, center := w.history.endState(), t.call.target.Center
	if w.methods[center].depth > 1 || s.allCalls == 0 {
		s.lastCall = value.Mix(1, uint64(center)) << 1
		s.allCalls += value.Mix(s.lastCall, uint64(t.path))
	}
	return s
}

// afterWait returns the abstract state after time has passed in s. Several waits in a row count as one.
func (s abstractState) afterWait() abstractState {
	if s.lastCall&1 == 0 {
		s.lastCall++
		s.allCalls += value.Mix(s.lastCall, 0)
	}
	return s
}

// keys returns the two keys of p.rates for a call of m now: a coarse key from lastCall, and a fine key from allCalls.
func (p *successRates) keys(m *runner.Method) [2]uint64 {
	w := p.w
	s := w.history.endState()
	return [2]uint64{value.Mix(value.Mix(0, s.lastCall), uint64(m.Center)),
		value.Mix(value.Mix(1, s.allCalls), uint64(m.Center))}
}

// count counts the result of an attempt that began with the given keys.
func (p *successRates) count(keys [2]uint64, success bool) {
	if len(p.rates) >= maxSuccessRates {
		clear(p.rates)
	}
	for _, key := range keys {
		r := p.rates[key]
		r.add(success)
		p.rates[key] = r
	}
}

// nextMethod returns an update method, or nil. It prefers methods that are likely to succeed now, but have seldom
// succeeded, either in this abstract state or at all.
func (p *successRates) nextMethod() (chosen *runner.Method) {
	w := p.w
	sum := 0.0
	for m := range w.Callable {
		r := &w.methods[m.Center]
		if m.Query || m.Invalid || w.Paused(m.Center) {
			continue
		}

		// The coarse rate is the prior for the fine rate, which has fewer tries.
		keys := p.keys(m)
		coarse, fine := p.rates[keys[0]], p.rates[keys[1]]
		chance := (fine.successes + 2*(coarse.estimate()+0.01)) / (fine.tries + 2)
		weight := float64(m.Weight) * r.weight * chance / math.Sqrt((fine.successes+1)*float64(r.successes+5))
		weight /= float64(1 + r.failures*r.failures)
		if sum += weight; w.generator.Float64()*sum < weight {
			chosen = m
		}
	}
	return chosen
}
