package fsmcheck

import (
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
)

// A search judges the given logs, then mixes of them, and then generated logs too. So a defect that recorded entries
// show is found with those. After a module's search, the given logs and the mixes take turns: only mixes have new terms.

const (
	// firstMixes is the number of mixes before the first generated log, unless they take a third of the search.
	firstMixes = 24
	// generatedSteps is about the number of commands that a generated log adds to its beginning.
	generatedSteps = 24
	// maxLostGenerated is the number of lost ones after which they become rare. Each hang may take many seconds.
	maxLostGenerated = 3
)

// nextJob returns the next log to judge, unless the search is over.
func (l *ledger) nextJob() (j job, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	o := l.options
	isGiven := l.stats.Reached < len(l.given) && (!o.Supplements || !l.searches || l.jobs%2 == 0)

	// If most logs are lost, the search is undecided however long it goes on.
	const evidence = 12
	isHopeless := !isGiven && l.stats.Lost >= evidence && l.stats.Lost > l.stats.Judged
	if l.isDecidedLocked() || isHopeless {
		return j, false
	}
	if l.isTimeToGrow() {
		l.hasGrown = true
		return job{name: "a grown log", kind: check.LargeStates, seeds: l.seeds}, true
	}
	if l.isLate(job{isGiven: isGiven}) || o.Steps > 0 && l.steps >= o.Steps {
		return j, false
	}

	random := rand.New(rand.NewPCG(o.Seed, uint64(l.jobs)))
	switch {
	case isGiven:
		j = givenJob(l.given[l.stats.Reached], random)
		l.stats.Reached++
		if o.Supplements && l.searches {
			j.kind = check.ModuleLogs
			j.scripts = j.scripts[len(j.scripts)-1:] // its snapshot has entries after it
		}
	case l.isTimeToGenerate():
		j = l.generatingJob(random)
		l.steps += generatedSteps
	default:
		if j, ok = l.mixer.next(random); !ok {
			return j, false
		}
	}

	j.number = l.jobs
	l.jobs++
	l.steps += j.cost()
	return j, true
}

// cost returns the number of steps that a job counts as. A module's log meets few checks, and must leave steps for mixes.
func (j job) cost() uint64 {
	const share, most = 4, 25
	commands := uint64(j.scripts[0].Commands())
	if j.kind == check.ModuleLogs {
		return min(1+commands/share, most)
	}
	return commands
}

// spent returns the share of the search that is over, from 0 to 1. It is 0 for a search without a limit.
func (l *ledger) spent() (share float64) {
	if o := l.options; o.Steps > 0 {
		share = float64(l.steps) / float64(o.Steps)
	}
	if o := l.options; o.Duration > 0 {
		share = max(share, float64(time.Since(l.began))/float64(o.Duration))
	}
	return min(share, 1)
}

// isTimeToGrow reports whether half of the search is over, by which time most kinds of command have succeeded.
func (l *ledger) isTimeToGrow() bool {
	const enough = 200
	isReady := l.options.Supplements || l.stats.Reached == len(l.given)
	return l.searches && !l.hasGrown && l.seeds != nil && isReady && (l.spent() >= 0.5 || l.jobs > enough)
}

func (l *ledger) isTimeToGenerate() bool {
	if !l.searches || l.options.Supplements || !l.canGenerate() {
		return false
	}
	if l.lostGenerated > maxLostGenerated+l.stats.Judged/10 {
		return false
	}
	hasMixedEnough := l.jobs >= len(l.given)+firstMixes || l.spent() > 1.0/3
	return len(l.given) == 0 || hasMixedEnough && l.jobs%3 != 0
}

// generatingJob returns a job whose script is only a beginning. Two in three begin as a given log does.
func (l *ledger) generatingJob(random *rand.Rand) job {
	j := job{name: "a generated log", generates: true, clock: epoch, scripts: []script{{}}}
	if len(l.given) == 0 {
		return j
	}

	log := l.given[random.IntN(len(l.given))]
	j.clock = log.Clock
	if random.IntN(3) > 0 {
		j.scripts[0].Entries = l.mixer.beginning(log, longestMix/2, random)
	}
	return j
}

// isLate reports whether the time for such a job is over. It lasts until one log has ended.
func (l *ledger) isLate(j job) bool {
	o := l.options
	deadline := o.Duration
	switch {
	case o.Duration == 0, l.stats.Judged+l.stats.Lost == 0:
		return false
	case o.Supplements && !l.hasMixed: // its time is short, and a busy host must not make it useless
		deadline += callLimit
	case o.FinishRecorded && j.isGiven:
		deadline += overtime
	case j.seeds != nil: // it begins late, and has shown nothing until it ends
		deadline = max(deadline, l.givenTime) + o.Duration/2
	case o.FinishRecorded: // mixes get a third of the time even if the given logs have used it up
		deadline = max(deadline, l.givenTime+o.Duration/3)
	}

	// Once the table is pasted, the same search must not get much further than this one.
	deadline += min(l.tableTime/time.Duration(max(1, o.Jobs)), o.Duration)
	return time.Since(l.began) > deadline
}

// isOver reports progress between two checks, and whether the job must end.
func (l *ledger) isOver(j job) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if j.isGiven {
		l.givenTime = time.Since(l.began)
	}
	l.reportProgress()
	return l.isLate(j)
}

// giveBack notes that a job was cut short.
func (l *ledger) giveBack(j job) {
	if j.isGiven {
		l.update(func() { l.cutGiven++ })
	}
}
