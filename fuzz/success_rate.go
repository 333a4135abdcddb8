package fuzz

import (
	"math"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// Most methods can succeed only in some states, and a try elsewhere is wasted. So is another success in a state where
// the method has often succeeded. A walk cannot see states, and tells them apart by the moves that led to them.

// situation stands for the states after similar histories. Only waits and the methods that need earlier moves count.
type situation struct {
	// last identifies the newest such call, and whether time has passed since. all identifies all such calls and the
	// ways that they took through the code, in any order.
	last, all uint64
}

// successRates learns in which situations each method succeeds, and chooses the method to call next.
type successRates struct {
	w     *walker
	rates map[uint64]rate // see keys
}

// maxSuccessRates limits successRates.rates.
const maxSuccessRates = 1 << 18

func (h *history) now() situation {
	if h == nil {
		return situation{}
	}
	return h.situation
}

// afterCall returns the situation after the successful call t.
func (p *successRates) afterCall(t tried) situation {
	w := p.w
	s, center := w.history.now(), t.call.target.Center
	if w.methods[center].depth > 1 || s.all == 0 {
		s.last = value.Mix(1, uint64(center)) << 1
		s.all += value.Mix(s.last, uint64(t.path))
	}
	return s
}

// afterWait returns the situation after time has passed in s.
func (s situation) afterWait() situation {
	if s.last&1 == 0 {
		s.last++
		s.all += value.Mix(s.last, 0)
	}
	return s
}

// keys returns the keys of p.rates for m: after the same last call, and in the same situation.
func (p *successRates) keys(m *runner.Method) [2]uint64 {
	w := p.w
	s := w.history.now()
	return [2]uint64{value.Mix(value.Mix(0, s.last), uint64(m.Center)),
		value.Mix(value.Mix(1, s.all), uint64(m.Center))}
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

// nextMethod returns an update method, or nil. It prefers those that lie deep, are likely to succeed now, and have
// seldom done so in this situation.
func (p *successRates) nextMethod() (chosen *runner.Method) {
	w := p.w
	sum := 0.0
	for m := range w.Callable {
		r := &w.methods[m.Center]
		if m.Query || m.Invalid || w.Paused(m.Center) {
			continue
		}
		keys := p.keys(m)
		wide, narrow := p.rates[keys[0]], p.rates[keys[1]]
		chance := (narrow.successes + 2*(wide.estimate()+0.01)) / (narrow.tries + 2)
		weight := float64(m.Weight) * r.weight * chance / math.Sqrt((narrow.successes+1)*float64(r.successes+5))
		weight /= float64(1 + r.failures*r.failures)
		if sum += weight; w.generator.Float64()*sum < weight {
			chosen = m
		}
	}
	return chosen
}
