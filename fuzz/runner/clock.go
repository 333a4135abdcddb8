package runner

import (
	"math"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// LastTime is the latest simulated time that a search reaches, in nanoseconds since 1970: the year 2200. That leaves
// the application room to add durations to the time without overflowing an int64.
const LastTime = 7_258_118_400_000_000_000

// outOfTime says why a sequence that would pass LastTime was not judged.
const outOfTime = "needs a time after the year 2200, where the simulated clock ends"

// CanWait reports whether the clock can advance by d.
func (r *Runner) CanWait(d time.Duration) bool { return int64(d) <= LastTime-r.Explorer.Time() }

// wait advances the clock. It cuts the sequence short at LastTime: on a clock that has stopped, no timer of a correct
// program would be due again.
func (r *Runner) wait(s *sequence.Step) error {
	if !r.CanWait(time.Duration(s.Number)) {
		return ErrCutShort
	}

	r.Explorer.Wait(s.Number)
	r.changedAll = true
	r.narrator.waited(s)
	return nil
}

// hasDistantTimer reports whether c has a timer that is due after LastTime, but that a cluster would still run.
func hasDistantTimer(c fsm.ExploredCanister) bool {
	return c.Life == fsm.Running && c.Timer > LastTime && c.Timer < math.MaxInt64
}

// abandonRest ends a rest whose timers need more time than the clock has left. The at_rest_* properties in failed,
// which are still false, count as unanswered.
func (r *Runner) abandonRest(failed []*Counterexample) error {
	for _, f := range failed {
		p := r.ReleaseOf(r.Named(f.canisterName())).ByName[f.detail]
		count := &r.Stats.Centers[p.Center]
		count.Unknown++
		count.outOfTime = true
	}
	return ErrCutShort
}
