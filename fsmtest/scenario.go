//go:build go1.25

package fsmtest

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/plan"
)

// scenario is the sequence of steps run on one cluster.
type scenario struct {
	number   uint64 // also seeds network, disks and raft's time-outs
	replicas int
	steps    []step
}

// without leaves out some steps, and the ends of the faults that they begin.
func (s scenario) without(from, to int) scenario {
	gone := s.steps[from:to]
	s.steps = slices.DeleteFunc(slices.Concat(s.steps[:from], s.steps[to:]), func(end step) bool {
		return end.do == heal && slices.ContainsFunc(gone, func(begin step) bool { return begin.fault == end.fault })
	})
	return s
}

const (
	scenarioSteps = 30               // minimum number of steps
	answerTime    = 3 * electionTime // the longest wait for a command before the next step: more than an election
	nightTime     = 2 * time.Hour    // longer than most time-outs
	clockJump     = 61 * time.Second // longer than many time-outs; the others send heartbeats for as long
)

// drawnKinds are used in rotation, one per scenario, so the default seeds cover them all.
var drawnKinds = slices.Sorted(maps.Keys(faultWords))

// scenario generates the scenario with the given number. Faults follow one another, so a majority stays available.
func (rn *runner) scenario(number uint64) scenario {
	a := &scenarioBuilder{scenario: scenario{number: number, replicas: 3}, g: rn,
		r: rand.New(rand.NewPCG(number, 0x636c7573746572)), clients: rn.Client != nil && number%2 == 1}
	turn := number
	if rn.Client != nil {
		turn /= 2
	}
	kind := drawnKinds[turn%uint64(len(drawnKinds))]
	if kind == plan.Ring { // among three, all are neighbours
		a.replicas = 4
	}
	a.commands(8)
	a.usual(a.member())
	a.commands(8)
	a.episode(kind, a.member())
	for a.commands(8); len(a.steps) < scenarioSteps; a.commands(12) {
		a.usual(a.member())
	}
	a.behind(a.member()) // no later command can hide the effect of the last snapshot
	if a.clients {
		a.commands(12) // reads at the end detect lost writes
	}
	return a.scenario
}

// scenarioBuilder builds a scenario.
type scenarioBuilder struct {
	scenario
	g       *runner
	r       *rand.Rand
	jumped  bool // the clock has already jumped
	clients bool // all commands come from Options.Client
}

func (a *scenarioBuilder) add(steps ...step) { a.steps = append(a.steps, steps...) }

func (a *scenarioBuilder) member() int { return 1 + a.r.IntN(a.replicas) }

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// commands adds up to most commands. Some do not wait for the previous response.
func (a *scenarioBuilder) commands(most int) {
	for range 1 + a.r.IntN(most) {
		if a.clients {
			a.operation()
			continue
		}
		s := step{do: command, data: a.g.Command(a.r), gap: answerTime}
		if a.r.IntN(4) == 0 {
			s.gap = 0
		}
		a.add(s)
	}
}

// operation adds a client operation. Half of them overlap with the next one, and a third start at a random replica.
func (a *scenarioBuilder) operation() {
	s := step{do: operation, data: a.g.operation(a.r), gap: answerTime}
	if a.r.IntN(2) == 0 {
		s.gap = 0
	}
	if a.r.IntN(3) == 0 {
		s.member = a.member()
	}
	a.add(s)
}
