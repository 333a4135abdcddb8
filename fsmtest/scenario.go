package fsmtest

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// scenario is the sequence of steps run on one cluster.
type scenario struct {
	number   uint64 // also the seed of the network, the disks and raft's timeouts
	replicas int
	steps    []step
}

// without returns the scenario without the steps in [from, to). If a removed step starts a fault, the step that ends
// that fault is removed too.
func (s scenario) without(from, to int) scenario {
	gone := s.steps[from:to]
	s.steps = slices.DeleteFunc(slices.Concat(s.steps[:from], s.steps[to:]), func(end step) bool {
		return end.kind == heal && slices.ContainsFunc(gone, func(begin step) bool { return begin.fault == end.fault })
	})
	return s
}

const (
	scenarioSteps = 30                  // minimum number of steps
	answerTime    = 3 * electionTimeout // the longest wait for a command before the next step: more than an election
	longOutage    = 2 * time.Hour       // length of a long outage; exceeds most timeouts in applications
	clockJump     = 61 * time.Second    // exceeds many timeouts; kept short because its heartbeats must be simulated
)

// generatedKinds lists all kinds of faults. Each scenario includes the next one in turn, so that the default seeds
// cover them all.
var generatedKinds = slices.Sorted(maps.Keys(faultDescriptions))

// scenario generates the scenario with the given number. Its faults do not overlap, so a majority stays available.
func (rn *runner) scenario(number uint64) scenario {
	b := &scenarioBuilder{scenario: scenario{number: number, replicas: 3}, runner: rn,
		r: rand.New(rand.NewPCG(number, 0x636c7573746572)), clients: rn.Client != nil && number%2 == 1}
	turn := number
	if rn.Client != nil {
		turn /= 2
	}
	kind := generatedKinds[turn%uint64(len(generatedKinds))]
	if kind == plan.Ring { // a ring of three would cut no link
		b.replicas = 4
	}
	b.commands(8)
	b.commonEpisode(b.member())
	b.commands(8)
	b.episode(kind, b.member())
	for b.commands(8); len(b.steps) < scenarioSteps; b.commands(12) {
		b.commonEpisode(b.member())
	}
	b.forceSnapshotInstall(b.member()) // end with a snapshot transfer, so that few later commands can hide its effect
	if b.clients {
		b.commands(12) // reads at the end detect lost writes
	}
	return b.scenario
}

// scenarioBuilder builds a scenario.
type scenarioBuilder struct {
	scenario
	runner  *runner
	r       *rand.Rand
	jumped  bool // the clock has already jumped
	clients bool // the scenario sends client operations instead of commands
}

func (b *scenarioBuilder) add(steps ...step) { b.steps = append(b.steps, steps...) }

func (b *scenarioBuilder) member() int { return 1 + b.r.IntN(b.replicas) }

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// commands adds between 1 and most commands or client operations. After some of them, the next step starts without
// waiting for the response.
func (b *scenarioBuilder) commands(most int) {
	for range 1 + b.r.IntN(most) {
		if b.clients {
			b.operation()
			continue
		}
		s := step{kind: command, data: b.runner.Command(b.r), gap: answerTime}
		if b.r.IntN(4) == 0 {
			s.gap = 0
		}
		b.add(s)
	}
}

// operation adds a client operation. Half of them overlap with the next one, and a third start at a random replica.
func (b *scenarioBuilder) operation() {
	s := step{kind: operation, data: b.runner.operation(b.r), gap: answerTime}
	if b.r.IntN(2) == 0 {
		s.gap = 0
	}
	if b.r.IntN(3) == 0 {
		s.member = b.member()
	}
	b.add(s)
}
