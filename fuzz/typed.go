package fuzz

import (
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/fuzz/typed"
)

// typedCalls is the strategy for Go packages. It generates sequences of calls that are likely to succeed (see package
// typed), and mostly starts at a saved state that has reached rare code in the user's own packages (see resumePoints).
type typedCalls struct {
	// methods holds the methods of Go packages by their cost centers.
	methods map[int]*runner.Method
	// updates is the number of update methods in methods.
	updates int
}

// newTypedCalls returns the strategy. It also sets w.generator.typed, so that other strategies use what it learns.
func newTypedCalls(w *worker) *typedCalls {
	c := &typedCalls{methods: map[int]*runner.Method{}}
	var described []typed.Method
	for _, a := range w.Apps {
		for _, m := range a.Last.Methods {
			if !a.IsGoPackage() || !m.Described || m.Invalid {
				continue
			}
			c.methods[m.Center] = m
			if !m.Query {
				c.updates++
			}
			described = append(described, typed.Method{Signature: &m.Signature, Name: m.Name, Hints: &a.Last.Hints,
				Results: a.Interface.Methods[m.Export].Results, Query: m.Query, IsCommand: m.IsCommand(),
				Parsed: m.ParserSamples(), Center: m.Center, Weight: m.Weight})
		}
	}

	g := w.generator
	if c.updates > 0 {
		g.typed = typed.New(g.Generator, described, func() time.Time { return time.Unix(0, w.Explorer.Time()) })
	}
	return c
}

// weight implements strategy. It grows with the number of updates, and so with the orders in which they can come.
func (c *typedCalls) weight(*worker) uint64 { return uint64(min((c.updates*c.updates+3)/4, 24)) }

// explore implements strategy.
func (c *typedCalls) explore(w *worker) error {
	g := w.generator
	g.newProfile(0)
	g.typed.NewStyle()

	var err error
	resumed, length := false, g.LogUniform(4, 20)
	if !g.WithProbability(15) {
		resumed, err = w.resumePoints.resume(w)
	}
	if !resumed {
		length *= 2
		err = w.goTo(nil, w.base)
	}
	if err == nil {
		err = w.upgradeOlder(w.step)
	}

	// An upgrade comes late, in a state that the other strategies may never reach, and some calls follow it.
	waits, upgradeAt := g.faultRate(sequence.FaultTime, 0, 0, 5, 15), g.faultRate(sequence.FaultUpgrades, 0, length-3)
	for i := 0; i < length && err == nil; i++ {
		if i > 0 && i == upgradeAt {
			if s := g.upgrade(); s.Action != 0 {
				err = w.step(s)
			}
		} else if g.WithProbability(waits) {
			err = w.step(c.wait(g))
		}

		// A rare success may not come again soon, so the sequence builds on it.
		var rare bool
		if err == nil {
			rare, err = c.call(w)
		}
		if rare && i < maxResumeSteps {
			length = max(length, i+5)
		}
	}
	if err != nil {
		return err
	}
	return w.endSequence(generate.Pick(g, []int{0, 0, 0, 1, 3}))
}

// wait returns a wait that is mostly short. A long one would end all leases and deadlines at once.
func (*typedCalls) wait(g *stepGenerator) sequence.Step {
	if g.WithProbability(50) {
		return g.relevantWait()
	}
	wait := g.typed.Period() + generate.Pick(g, []time.Duration{0, 1, 1, time.Second})
	return sequence.Step{Action: sequence.Wait, Number: int64(wait)}
}

// call applies one generated call, and tells the generator its result. It reports whether the call was a successful
// update of a method that seldom succeeds.
func (c *typedCalls) call(w *worker) (rare bool, err error) {
	g := w.generator
	center, arg, ok := g.typed.Next(w.Calls, func(center int) bool { return !w.Paused(center) })
	if !ok {
		return false, runner.ErrCutShort
	}

	m, counts := c.methods[center], &w.Stats.Centers[center]
	before := *counts
	err = w.step(sequence.Step{Action: sequence.Call, Caller: generate.Pick(g, g.Callers), Canister: m.Canister,
		Method: m.Name, Arg: arg})
	if counts.Calls == before.Calls { // the call did not run, so there is nothing to learn
		return false, err
	}

	succeeded := counts.Succeeded > before.Succeeded
	g.typed.Learn(succeeded, w.userCoverage.depth)
	if !succeeded || m.Query || err != nil {
		return false, err
	}

	w.resumePoints.note(w)
	return g.typed.IsRare(center), nil
}
