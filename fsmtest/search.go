package fsmtest

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ddmin"
)

const (
	scenariosPerSeed = 4
	scenarioTries    = 4   // runs of a scenario in which a failure must recur
	shrinkRuns       = 300 // limit on shrink attempts in a deterministic process, which cannot use real time
)

// inClusters runs the cluster scenarios of the job's seeds in order, until one fails, and passes that finding to emit.
// It starts no new seed once the process has run for e.Most, if that is set.
func (rn *runner) inClusters(job childJob, emit reporter) {
	for range job.Rounds {
		for seed := job.First; seed <= job.Last && (job.Most == 0 || time.Duration(realTime.Load()) < job.Most); seed++ {
			s, f := rn.failingScenario(seed)
			if f == nil {
				continue
			}
			shown := func(f *finding) {
				f.generated = len(s.steps)
				emit(f, seed)
			}
			shown(f) // report at once: the machine may hang while the scenario is shrunk
			if job.Manner != exactSearch {
				rn.newShrinker(job.Manner, shown).shrink(s, f)
			}
			return
		}
	}
}

// failingScenario returns the first scenario of a seed in which the machine fails. A failure counts only if it can be
// reproduced; otherwise it is recorded as unconfirmed.
func (rn *runner) failingScenario(seed uint64) (scenario, *finding) {
	rn.seed = seed
	scenarios := uint64(scenariosPerSeed)
	if rn.Client != nil {
		scenarios *= 2 // every other scenario runs client operations instead of commands
	}
	for part := range scenarios {
		s := rn.scenario(seed*scenarios + part)
		f := rn.checkScenario(s)
		if f == nil {
			continue
		}
		if f.failure == nil && f.call == nil {
			rn.noise[clusterCheck] = rn.learnNoise(clusterCheck, f.script)
			// If all differences were noise, they may have hidden a real one. Run again, now that the noise is known.
			if len(rn.noise[clusterCheck].filter("", slices.Clone(f.differences))) == 0 {
				if f = rn.checkScenario(s); f == nil {
					continue
				}
			}
		}
		if again := rn.rerunScenario(s, f, scenarioTries); again != nil {
			return s, again
		}
		f.generated = len(s.steps)
		rn.recordUnconfirmed(f, rn.noise[clusterCheck])
	}
	return scenario{}, nil
}

// rerunScenario reruns a scenario up to tries times, and returns the first finding that is of the same kind as f, or
// nil.
func (rn *runner) rerunScenario(s scenario, f *finding, tries int) *finding {
	for range tries {
		if next := rn.checkScenario(s); next != nil && f.sameKind(next) {
			return next
		}
	}
	return nil
}

// scenarioShrinker removes the steps that are not needed to reproduce a finding.
type scenarioShrinker struct {
	runner    *runner
	tries     int         // runs of each shorter scenario before it counts as passing
	hasBudget func() bool // reports whether the budget allows another attempt
	report    func(*finding)
}

func (rn *runner) newShrinker(m runMode, shown func(*finding)) scenarioShrinker {
	if m == exactShrink {
		runs := 0
		return scenarioShrinker{rn, 1, func() bool { runs++; return runs <= shrinkRuns }, shown}
	}
	until := realTime.Load() + int64(scenarioShrinkTime)
	return scenarioShrinker{rn, scenarioTries, func() bool { return realTime.Load() < until }, shown}
}

// shrink tries to remove halves, quarters and so on of the steps, until a whole pass removes nothing. It reports each
// shorter scenario that fails.
func (h scenarioShrinker) shrink(s scenario, f *finding) {
	for before := 0; before != len(s.steps); {
		before = len(s.steps)
		for from, to := range ddmin.Ranges((before+1)/2, func() int { return len(s.steps) }) {
			if !h.hasBudget() {
				return
			}
			fewer := s.without(from, to)
			if next := h.runner.rerunScenario(fewer, f, h.tries); next != nil {
				s = fewer
				h.report(next)
			}
		}
	}
}
