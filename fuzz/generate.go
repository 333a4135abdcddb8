package fuzz

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/fuzz/typed"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// stepKind is a kind of step that a stepGenerator can choose.
type stepKind uint8

const (
	chooseCall     stepKind = iota
	chooseDelivery          // advance an outstanding call between canisters
	chooseTask              // run a timer or a heartbeat, or start a stopped canister
	chooseWait
	chooseStop
	chooseUpgrade
	chooseRest // drain all pending calls and timers, and check the at_rest_* properties
	stepKinds
)

// profile is the mix of steps in one sequence. Each sequence omits some kinds of steps at random (swarm testing).
// That finds bugs that an even mix hides, such as a table that overflows only if nothing is removed from it.
type profile struct {
	// kindWeights holds the relative frequency of each kind of step.
	kindWeights [stepKinds]int
	// methods holds the relative frequency with which each method is called. It is indexed by the method's cost
	// center (see package runner).
	methods []int
	// These are the probabilities of faults in percent: a rejected request, a timeout, a trap in a callback, and a full
	// queue of outgoing calls.
	rejects, timeouts, traps, fullQueues int
	// otherAnswers is the percentage of outcalls that get a random one of their alternative answers, not the first.
	otherAnswers int
	// typedPercent is the percentage of the calls of Go packages whose arguments come from stepGenerator.typed.
	typedPercent int
}

// stepGenerator generates the steps of random sequences: calls, deliveries, waits, upgrades and faults.
type stepGenerator struct {
	*valueGenerator
	profile
	// allCallers are all principals that may be chosen as callers.
	allCallers [][]byte
	// candidates is a buffer for the methods among which one is chosen.
	candidates []*runner.Method
	// scratch is a buffer for the weights of the candidates.
	scratch []int
	// typed generates arguments that a Go package is likely to accept. It may be nil.
	typed *typed.Generator
}

// maxFlights is the number of outstanding calls at which users stop making new ones.
const maxFlights = 24

// findCallers fills allCallers with the simulated users, the canisters' controllers, and the principals in install
// arguments and in Config.Messages.
func (g *stepGenerator) findCallers() {
	r := g.r
	inspects := slices.ContainsFunc(r.Canisters, func(c fsm.ExploredCanister) bool {
		return c.Module.Has(canister.EntryInspect)
	})
	add := func(p []byte) {
		known := slices.ContainsFunc(g.allCallers, func(other []byte) bool { return bytes.Equal(other, p) })
		if len(p) > 0 && !known && len(g.allCallers) < 16 &&
			(!sequence.IsCanister(p) || inspects && bytes.Equal(p, sequence.Outsider)) {
			g.allCallers = append(g.allCallers, p)
		}
	}

	for _, u := range r.Users {
		add(u.Principal)
	}
	for _, c := range r.Canisters {
		for _, controller := range c.Controllers {
			add(controller)
		}
	}
	for _, a := range r.Apps {
		// The error is ignored: an argument that is not Candid has no principals to find.
		parts, _ := candid.Parts(nil, a.First.Module.Arg)
		for _, p := range parts {
			if p.Type.Kind == candid.Principal && p.End > p.Start+1 {
				add(value.Contents(value.Principal, a.First.Module.Arg[p.Start:p.End]))
			}
		}
	}
	for _, m := range r.Config.Messages {
		add(m.Caller)
	}
}

// faultRate chooses how often a sequence injects the fault f: it returns one of the given values at random, or 0 if f
// is disabled.
func (g *stepGenerator) faultRate(f sequence.Fault, values ...int) int {
	if g.r.Config.Off.Has(f) {
		return 0
	}
	return generate.Pick(g, values)
}

// newProfile chooses at random the mix of steps, faults, callers and values for the next sequence. If most is not 0,
// the sequence concentrates on at most that many update methods.
func (g *stepGenerator) newProfile(most int) {
	g.kindWeights = [stepKinds]int{
		chooseCall:     100,
		chooseDelivery: generate.Pick(g, []int{50, 100, 200, 400, 2000}),
		chooseTask:     generate.Pick(g, []int{10, 50, 200}),
		chooseWait:     g.faultRate(sequence.FaultTime, 0, 3, 10, 30),
		chooseStop:     g.faultRate(sequence.FaultStops, 0, 0, 0, 2, 6),
		chooseUpgrade:  g.faultRate(sequence.FaultUpgrades, 0, 0, 1, 5),
		chooseRest:     generate.Pick(g, []int{0, 1, 4}),
	}

	g.rejects = g.faultRate(sequence.FaultRejects, 0, 0, 10, 35)
	g.fullQueues = g.faultRate(sequence.FaultRejects, 0, 0, 0, 15)
	g.timeouts = g.faultRate(sequence.FaultTimeouts, 0, 10, 35)
	g.traps = g.faultRate(sequence.FaultTraps, 0, 0, 10, 30)
	g.otherAnswers = generate.Pick(g, []int{20, 100, 100})

	g.NewMix()
	g.Callers = g.Callers[:0]
	for range generate.Pick(g, []int{1, 2, 2, 3, 8}) {
		g.Callers = append(g.Callers, generate.Pick(g, g.allCallers))
	}
	g.chooseMethods(most)
	if g.typed != nil {
		g.typedPercent = generate.Pick(g, []int{0, 0, 50, 80})
	}
}

// chooseMethods sets the weights in g.methods, and leaves all configured methods in g.candidates. most is as in
// newProfile.
func (g *stepGenerator) chooseMethods(most int) {
	g.candidates = g.candidates[:0]
	for _, a := range g.r.Apps {
		g.candidates = append(g.candidates, a.Last.Methods...)
		if a.First != a.Last {
			g.candidates = append(g.candidates, a.First.Methods...)
		}
	}

	// The last cost centers belong to canisters that the application creates.
	g.methods = append(g.methods[:0], make([]int, g.r.Target.Centers)...)
	for i, weight := g.r.FirstCreatedCenter(), generate.Pick(g, []int{1, 10, 20}); i < len(g.methods); i++ {
		g.methods[i] = weight
	}

	// A random subset of the updates gets far more calls than the other methods.
	percent := generate.Pick(g, []int{100, 100, 70, 40})
	for _, m := range g.candidates {
		if g.methods[m.Center] = m.Weight; !m.Query && most == 0 && g.WithProbability(percent) {
			g.methods[m.Center] *= generate.Pick(g, []int{20, 20, 60})
		}
	}
	for range most {
		if m := g.anyUpdate(); m != nil {
			g.methods[m.Center] = 1 << 20
		}
	}
}

// anyUpdate returns a random update method from g.candidates, or nil if there is none.
func (g *stepGenerator) anyUpdate() *runner.Method {
	g.scratch = g.scratch[:0]
	for _, m := range g.candidates {
		if g.scratch = append(g.scratch, m.Weight); m.Query {
			g.scratch[len(g.scratch)-1] = 0
		}
	}
	if i := g.Weighted(g.scratch); i >= 0 {
		return g.candidates[i]
	}
	return nil
}

// next returns a random step that is probably applicable.
func (g *stepGenerator) next() sequence.Step {
	weights := g.kindWeights
	if len(g.r.Flights) >= maxFlights {
		weights[chooseCall] = 0
	}

	// A kind of step that is impossible now loses its weight. Once no other kind is left, the step is a rest.
	for {
		var s sequence.Step
		c := stepKind(g.Weighted(weights[:]))
		switch c {
		case chooseCall:
			s = g.call()
		case chooseDelivery:
			s = g.delivery()
		case chooseTask:
			s = g.task()
		case chooseWait:
			s = g.wait()
		case chooseStop:
			s = g.stop()
		case chooseUpgrade:
			s = g.upgrade()
		default:
			return sequence.Step{Action: sequence.Rest}
		}

		if s.Action != 0 {
			if g.fullQueues > 0 && g.WithProbability(g.fullQueues) &&
				s.Action <= sequence.Heartbeat && s.Action != sequence.Wait {
				s.Full = g.LogUniform(1, 3)
			}
			return s
		}
		weights[c] = 0
	}
}

// call returns a call of a random method, or the zero step if none can be called.
func (g *stepGenerator) call() sequence.Step {
	r := g.r
	g.candidates, g.scratch = g.candidates[:0], g.scratch[:0]
	var fallback *runner.Method
	excess := func(m *runner.Method) uint64 { return r.Excess(m.Center) }
	for m := range r.Callable {
		if !r.Paused(m.Center) {
			g.candidates, g.scratch = append(g.candidates, m), append(g.scratch, g.methods[m.Center])
		} else if !m.Query && (fallback == nil || excess(m) < excess(fallback)) {
			fallback = m
		}
	}

	// If every update method is paused for being slow, call the one that is least over its budget.
	m := fallback
	if m == nil || slices.ContainsFunc(g.candidates, func(m *runner.Method) bool { return !m.Query }) {
		i := g.Weighted(g.scratch)
		if i < 0 {
			return sequence.Step{}
		}
		m = g.candidates[i]
	}

	s := sequence.Step{Action: sequence.Call, Caller: generate.Pick(g, g.Callers), Canister: m.Canister, Method: m.Name,
		Arg: g.argument(m)}
	if g.attachesCycles(m) {
		s.Caller, s.Cycles = generate.Pick(g, payers), g.cycles()
	}
	return s
}

func (g *stepGenerator) argument(m *runner.Method) []byte {
	if g.typedPercent > 0 && g.WithProbability(g.typedPercent) {
		if arg := g.typed.Argument(m.Center, g.r.Calls); arg != nil {
			return arg
		}
	}
	return g.Argument(&m.Signature)
}

// attachesCycles decides whether to attach cycles to a call of m. It mostly does once m has accepted some. Until then,
// the probability falls with each offer.
func (g *stepGenerator) attachesCycles(m *runner.Method) bool {
	p, c := &g.r.Payments[m.Center], g.r.Named(m.Canister)
	switch {
	case m.Query || c == nil || !g.payable(c.Module):
		return false
	case p.Accepted > 0:
		return g.WithProbability(70)
	}
	return g.IntN(min(5+p.Offered/8, 50)) == 0
}

// cycles generates an amount of cycles to attach.
func (g *stepGenerator) cycles() uint64 {
	if n := g.Integer(candid.Nat64); n.IsUint64() && n.Sign() > 0 && g.WithProbability(50) {
		return n.Uint64()
	}
	return generate.Pick(g, []uint64{1e6, 1e9, 1e10, 1e11, 1e12, 1e13, 1e15}) * uint64(g.LogUniform(1, 9))
}

// delivery returns a step that advances a random outstanding call, or the zero step if none can advance.
func (g *stepGenerator) delivery() sequence.Step {
	r := g.r
	if len(r.Flights) == 0 {
		return sequence.Step{}
	}

	first := g.IntN(len(r.Flights))
	if r.Config.Off.Has(sequence.FaultOrder) {
		first, _ = r.NextDelivery()
	}
	for i := 0; i < len(r.Flights) && first >= 0; i++ {
		f := &r.Flights[(first+i)%len(r.Flights)]
		if a := g.nextAction(f); a != 0 {
			s := f.On(a)
			s.Trap = a != sequence.Run && a != sequence.Drop && g.WithProbability(g.traps)
			if a == sequence.Run && f.Canister == fsm.ManagementCanister {
				s.Number = int64(g.IntN(1 << 16)) // the seed of the step's random numbers
			}
			if a == sequence.Run && s.IsOutcall() && g.WithProbability(g.otherAnswers) {
				s.Answer = g.IntN(1 << 16)
			}
			return s
		}
	}
	return sequence.Step{}
}

// nextAction chooses what happens next to an outstanding call: a normal delivery or a fault. It returns 0 if nothing is
// possible now.
func (g *stepGenerator) nextAction(f *runner.Flight) sequence.Action {
	status := g.r.Explorer.Call(f.Key)
	for _, option := range [...]struct {
		action  sequence.Action
		percent int
	}{
		{sequence.TimeOut, g.timeouts},
		{sequence.Reject, g.rejects},
		{sequence.Drop, g.rejects / 4},
		{sequence.Drop, g.dropPercent(&status)},
		{sequence.Return, 100},
		{sequence.Run, 100},
	} {
		if option.percent > 0 && g.r.Allows(f, &status, option.action) && g.WithProbability(option.percent) {
			return option.action
		}
	}
	return 0
}

// dropPercent returns the probability of dropping a request whose caller has already timed out. It is 0 while the
// caller still waits.
func (g *stepGenerator) dropPercent(status *fsm.CallStatus) int {
	if status.Waiting {
		return 0
	}
	return 50
}

// task returns a step that runs a due timer or a heartbeat, or starts a stopped canister. If there is no such step, it
// sometimes returns a wait until the next timer. Otherwise it returns the zero step.
func (g *stepGenerator) task() sequence.Step {
	r := g.r
	first := g.IntN(len(r.Canisters) + 1)
	for i := range r.Canisters {
		switch c := &r.Canisters[(first+i)%len(r.Canisters)]; {
		case c.Life != fsm.Running:
			return sequence.Step{Action: sequence.Start, Canister: c.Name}
		case r.Paused(r.TaskCenter(c.Name)):
		case r.TimerDue(c):
			return sequence.Step{Action: sequence.Timer, Canister: c.Name}
		case runner.HasHeartbeat(c):
			return sequence.Step{Action: sequence.Heartbeat, Canister: c.Name}
		}
	}
	if wait, found := r.UntilNextTask(); found && wait > 0 && g.WithProbability(30) {
		return sequence.Step{Action: sequence.Wait, Number: int64(wait)}
	}
	return sequence.Step{}
}

// wait returns a step that lets time pass.
func (g *stepGenerator) wait() sequence.Step {
	if g.WithProbability(25) {
		return g.relevantWait()
	}

	wait := int64(generate.Pick(g, value.Waits[:]))
	if g.WithProbability(30) {
		wait *= int64(g.LogUniform(1, 30))
	}

	// Sometimes take the duration from an integer in an earlier argument or reply, as nanoseconds or seconds.
	if g.WithProbability(15) {
		if encoded, kind := g.Earlier(value.Integer); encoded != nil {
			n := candid.Integer(kind, encoded)
			if unit := generate.Pick(g, []int64{1, 1e9, 1e9}); n.IsInt64() && n.Int64() > 0 && n.Int64() < 1e17/unit {
				wait = n.Int64() * unit
			}
		}
	}
	return sequence.Step{Action: sequence.Wait, Number: wait}
}

func (g *stepGenerator) stop() sequence.Step {
	if a := generate.Pick(g, g.r.Apps); g.r.Running(a.Name) {
		return sequence.Step{Action: sequence.Stop, Canister: a.Name}
	}
	return sequence.Step{}
}

// minCallsBeforeUpgrade is the number of successful calls from which the state of a Go package is worth an upgrade.
const minCallsBeforeUpgrade = 8

// upgrade returns an upgrade of a random canister, or the zero step if that canister should not be upgraded now.
func (g *stepGenerator) upgrade() sequence.Step {
	a := generate.Pick(g, g.r.Apps)

	// A search can afford few upgrades of a Go package, and runOpening has already tried the empty state.
	if a.IsGoPackage() && a.First == a.Last && !g.r.Calls.HasAtLeast(minCallsBeforeUpgrade) && g.WithProbability(90) {
		return sequence.Step{}
	}
	if c := g.r.Named(a.Name); c != nil && g.r.ShouldUpgrade(a, c) && !g.r.UpgradesPaused(a) {
		return sequence.Step{Action: sequence.Upgrade, Canister: a.Name}
	}
	return sequence.Step{}
}

// payers are the callers that attach cycles. They are canisters outside the application.
var payers = [][]byte{sequence.Outsider, canister.Principal(1<<20 + 1)}

// isUser reports whether the search may call as the encoded principal. It must not pose as one of the application's
// canisters.
func (g *stepGenerator) isUser(encoded []byte) bool {
	equal := func(user []byte) bool { return bytes.Equal(user, value.Contents(value.Principal, encoded)) }
	return slices.ContainsFunc(g.allCallers, equal) || slices.ContainsFunc(payers, equal)
}
