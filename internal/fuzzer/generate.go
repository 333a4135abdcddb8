package fuzzer

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
)

// choice is a kind of step to generate.
type choice uint8

const (
	chooseCall choice = iota
	chooseDelivery
	chooseTask
	chooseWait
	chooseStop
	chooseUpgrade
	chooseRest
	choices
)

// profile is the mix of steps in one sequence. Each sequence omits some kinds of steps at random (swarm testing).
// That finds bugs that an even mix hides, such as a table that overflows only if nothing is removed from it.
type profile struct {
	choices [choices]int
	// methods holds the relative frequency with which each method is called. It is indexed by the method's cost
	// center (see budget).
	methods []int
	// The probability of each fault in percent: a rejected request, a timeout, a trap in a callback, and a full queue.
	rejects, timeouts, traps, full int
	// otherAnswers is the percentage of outcalls that get a random one of their alternative answers, not the first.
	otherAnswers int
}

// generator makes the steps of random sequences.
type generator struct {
	*valuer
	profile
	// allCallers are all principals that may be chosen as callers.
	allCallers [][]byte
	candidates []*method
	scratch    []int
}

// maxFlights is the number of outstanding calls at which users stop making new ones.
const maxFlights = 24

// findCallers fills allCallers with the simulated users, the canisters' controllers, and the principals in install
// arguments and in Config.Messages.
func (g *generator) findCallers() {
	r := g.r
	inspects := slices.ContainsFunc(r.canisters, func(c fsm.ExploredCanister) bool {
		return c.Module.Has(canister.EntryInspect)
	})
	add := func(p []byte) {
		known := slices.ContainsFunc(g.allCallers, func(other []byte) bool { return bytes.Equal(other, p) })
		if len(p) > 0 && !known && len(g.allCallers) < 16 && (!isCanister(p) || inspects && bytes.Equal(p, outsider)) {
			g.allCallers = append(g.allCallers, p)
		}
	}
	for _, u := range r.users {
		add(u.bytes)
	}
	for _, c := range r.canisters {
		for _, controller := range c.Controllers {
			add(controller)
		}
	}
	for _, a := range r.apps {
		// The error is ignored: an argument that is not Candid has no principals to find.
		parts, _ := candid.Parts(nil, a.first.module.Arg)
		for _, p := range parts {
			if p.Type.Kind == candid.Principal && p.End > p.Start+1 {
				add(contents(classPrincipal, a.first.module.Arg[p.Start:p.End]))
			}
		}
	}
	for _, m := range r.cfg.Messages {
		add(m.Caller)
	}
}

// sometimes chooses how often a sequence injects the fault f: it returns one of the given values at random, or 0 if f
// is disabled.
func (g *generator) sometimes(f Fault, values ...int) int {
	if g.r.cfg.Off.Has(f) {
		return 0
	}
	return pick(g, values)
}

// newProfile chooses at random the mix of steps, faults, callers and values for the next sequence. If most is not 0,
// the sequence concentrates on at most that many update methods.
func (g *generator) newProfile(most int) {
	g.choices = [choices]int{
		chooseCall:     100,
		chooseDelivery: pick(g, []int{50, 100, 200, 400, 2000}),
		chooseTask:     pick(g, []int{10, 50, 200}),
		chooseWait:     g.sometimes(FaultTime, 0, 3, 10, 30),
		chooseStop:     g.sometimes(FaultStops, 0, 0, 0, 2, 6),
		chooseUpgrade:  g.sometimes(FaultUpgrades, 0, 0, 1, 5),
		chooseRest:     pick(g, []int{0, 1, 4}),
	}
	g.rejects, g.full = g.sometimes(FaultRejects, 0, 0, 10, 35), g.sometimes(FaultRejects, 0, 0, 0, 15)
	g.timeouts, g.traps = g.sometimes(FaultTimeouts, 0, 10, 35), g.sometimes(FaultTraps, 0, 0, 10, 30)
	g.otherAnswers = pick(g, []int{20, 100, 100})
	g.NewMix()
	g.callers = g.callers[:0]
	for range pick(g, []int{1, 2, 2, 3, 8}) {
		g.callers = append(g.callers, pick(g, g.allCallers))
	}
	g.chooseMethods(most)
}

func (g *generator) chooseMethods(most int) {
	g.candidates = g.candidates[:0]
	for _, a := range g.r.apps {
		g.candidates = append(g.candidates, a.last.methods...)
		if a.first != a.last {
			g.candidates = append(g.candidates, a.first.methods...)
		}
	}
	g.methods = append(g.methods[:0], make([]int, g.r.Target.centers)...)
	for i, weight := g.r.firstCreatedCenter(), pick(g, []int{1, 10, 20}); i < len(g.methods); i++ {
		g.methods[i] = weight
	}
	percent := pick(g, []int{100, 100, 70, 40})
	for _, m := range g.candidates {
		if g.methods[m.center] = m.weight; !m.query && most == 0 && g.withProbability(percent) {
			g.methods[m.center] *= pick(g, []int{20, 20, 60})
		}
	}
	for range most {
		if m := g.anyUpdate(); m != nil {
			g.methods[m.center] = 1 << 20
		}
	}
}

// anyUpdate returns a random update method from g.candidates, or nil if there is none.
func (g *generator) anyUpdate() *method {
	g.scratch = g.scratch[:0]
	for _, m := range g.candidates {
		if g.scratch = append(g.scratch, m.weight); m.query {
			g.scratch[len(g.scratch)-1] = 0
		}
	}
	if i := g.weighted(g.scratch); i >= 0 {
		return g.candidates[i]
	}
	return nil
}

// next returns a random step that is probably applicable.
func (g *generator) next() step {
	weights := g.choices
	if len(g.r.flights) >= maxFlights {
		weights[chooseCall] = 0
	}
	for {
		var s step
		c := choice(g.weighted(weights[:]))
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
			return step{action: actRest}
		}
		if s.action != 0 {
			if g.full > 0 && g.withProbability(g.full) && s.action <= actHeartbeat && s.action != actWait {
				s.full = g.logUniform(1, 3)
			}
			return s
		}
		weights[c] = 0
	}
}

func (g *generator) call() step {
	r := g.r
	g.candidates, g.scratch = g.candidates[:0], g.scratch[:0]
	var fallback *method
	excess := func(m *method) uint64 { return r.excess(m.center) }
	for m := range r.callable {
		if !r.paused(m.center) {
			g.candidates, g.scratch = append(g.candidates, m), append(g.scratch, g.methods[m.center])
		} else if !m.query && (fallback == nil || excess(m) < excess(fallback)) {
			fallback = m
		}
	}
	// If every update method is paused for being slow, call the one that is least over its budget.
	m := fallback
	if m == nil || slices.ContainsFunc(g.candidates, func(m *method) bool { return !m.query }) {
		i := g.weighted(g.scratch)
		if i < 0 {
			return step{}
		}
		m = g.candidates[i]
	}
	s := step{action: actCall, caller: pick(g, g.callers), canister: m.canister, method: m.name,
		arg: g.argument(&m.signature)}
	if g.pays(m) {
		s.caller, s.cycles = pick(g, payers), g.cycles()
	}
	return s
}

// pays decides whether to attach cycles to a call of m. It mostly does once m has accepted some, and otherwise ever
// more seldom.
func (g *generator) pays(m *method) bool {
	p, c := &g.r.payments[m.center], g.r.named(m.canister)
	switch {
	case m.query || c == nil || !g.payable(c.Module):
		return false
	case p.accepted > 0:
		return g.withProbability(70)
	}
	return g.IntN(min(5+p.offered/8, 50)) == 0
}

// cycles generates an amount of cycles to attach.
func (g *generator) cycles() uint64 {
	if n := g.integer(candid.Nat64); n.IsUint64() && n.Sign() > 0 && g.withProbability(50) {
		return n.Uint64()
	}
	return pick(g, []uint64{1e6, 1e9, 1e10, 1e11, 1e12, 1e13, 1e15}) * uint64(g.logUniform(1, 9))
}

func (g *generator) delivery() step {
	r := g.r
	if len(r.flights) == 0 {
		return step{}
	}
	first := g.IntN(len(r.flights))
	if r.cfg.Off.Has(FaultOrder) {
		first, _ = r.nextDelivery()
	}
	for i := 0; i < len(r.flights) && first >= 0; i++ {
		f := &r.flights[(first+i)%len(r.flights)]
		if a := g.proceed(f); a != 0 {
			s := f.on(a)
			s.trap = a != actRun && a != actDrop && g.withProbability(g.traps)
			if a == actRun && f.canister == fsm.ManagementCanister {
				s.number = int64(g.IntN(1 << 16))
			}
			if a == actRun && s.isOutcall() && g.withProbability(g.otherAnswers) {
				s.answer = g.IntN(1 << 16)
			}
			return s
		}
	}
	return step{}
}

// proceed chooses what happens next to an outstanding call: a normal delivery or a fault. It returns 0 if nothing is
// possible now.
func (g *generator) proceed(f *flight) action {
	status := g.r.explorer.Call(f.key)
	for _, option := range [...]struct {
		action  action
		percent int
	}{{actTimeOut, g.timeouts}, {actReject, g.rejects}, {actDrop, g.rejects / 4}, {actDrop, g.lost(&status)},
		{actReturn, 100}, {actRun, 100}} {
		if option.percent > 0 && g.r.allows(f, &status, option.action) && g.withProbability(option.percent) {
			return option.action
		}
	}
	return 0
}

// lost returns the probability, in percent, of dropping a request whose caller has already timed out. It is 0 while the
// caller still waits.
func (g *generator) lost(status *fsm.CallStatus) int {
	if status.Waiting {
		return 0
	}
	return 50
}

// task returns a step that runs a due timer or a heartbeat, or starts a stopped canister. If there is no such step, it
// sometimes returns a wait until the next timer. Otherwise it returns the zero step.
func (g *generator) task() step {
	r := g.r
	first := g.IntN(len(r.canisters) + 1)
	for i := range r.canisters {
		switch c := &r.canisters[(first+i)%len(r.canisters)]; {
		case c.Life != fsm.Running:
			return step{action: actStart, canister: c.Name}
		case r.paused(r.taskCenter(c.Name)):
		case r.timerDue(c):
			return step{action: actTimer, canister: c.Name}
		case beats(c):
			return step{action: actHeartbeat, canister: c.Name}
		}
	}
	if wait, found := r.untilNextTask(); found && wait > 0 && g.withProbability(30) {
		return step{action: actWait, number: int64(wait)}
	}
	return step{}
}

func (g *generator) wait() step {
	if g.withProbability(25) {
		return g.relevantWait()
	}
	wait := int64(pick(g, waits[:]))
	if g.withProbability(30) {
		wait *= int64(g.logUniform(1, 30))
	}
	// Sometimes take the duration from an integer in an earlier argument or reply, as nanoseconds or seconds.
	if g.withProbability(15) {
		if encoded, kind := g.earlier(classInteger); encoded != nil {
			n := candid.Integer(kind, encoded)
			if unit := pick(g, []int64{1, 1e9, 1e9}); n.IsInt64() && n.Int64() > 0 && n.Int64() < 1e17/unit {
				wait = n.Int64() * unit
			}
		}
	}
	return step{action: actWait, number: wait}
}

func (g *generator) stop() step {
	if a := pick(g, g.r.apps); g.r.running(a.Name) {
		return step{action: actStop, canister: a.Name}
	}
	return step{}
}

func (g *generator) upgrade() step {
	a := pick(g, g.r.apps)
	if c := g.r.named(a.Name); c != nil && g.r.upgraded(a, c) && !g.r.upgradesPaused(a) {
		return step{action: actUpgrade, canister: a.Name}
	}
	return step{}
}

// payers are the callers that attach cycles. They are canisters outside the application.
var payers = [][]byte{outsider, canister.Principal(1<<20 + 1)}
