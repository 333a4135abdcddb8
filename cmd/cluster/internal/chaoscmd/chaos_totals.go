package chaoscmd

import (
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/chaosrun"
)

// pace holds what is needed to print a batch's progress: its start, the time of the last progress line, and the number
// of planned runs.
type pace struct {
	began, shown time.Time
	runs         uint64
	// deadline is the end of --budget, or zero. open says that only the deadline limits the runs.
	deadline time.Time
	open     bool
}

// Intervals between progress lines: on a terminal, where they overwrite each other, and elsewhere.
const (
	paceOnTerminal = time.Second
	paceInFile     = 15 * time.Second
)

// pace periodically prints a batch's progress and throughput.
func (t *chaosOutput) pace(p *pace, sum *check.Batch, total *chaosTotals) {
	t.mu.Lock()
	defer t.mu.Unlock()
	every := paceInFile
	if t.screen.Terminal {
		every = paceOnTerminal
	}
	now := time.Now()
	if t.json || now.Sub(p.shown) < every {
		return
	}
	p.shown = now
	done := sum.Runs.Total()
	bad := done - sum.Runs.Of(verdict.Agreed)
	rate := float64(done) / now.Sub(p.began).Seconds()
	seconds, planned := float64(p.runs-done)/rate, fmt.Sprintf(" of %d", p.runs)
	if !p.deadline.IsZero() {
		seconds = min(seconds, max(p.deadline.Sub(now).Seconds(), 0))
	}
	if p.open {
		planned = ""
	}
	left := time.Duration(seconds * float64(time.Second))
	t.screen.Show([]string{fmt.Sprintf(
		"%d%s seeds, %d not agreed, %.1f a second, %v to go; %.0f times real time a core",
		done, planned, bad, rate, left.Round(time.Second), total.speed())})
}

// chaosTotals sums the times and faults of a batch's runs. Their verdicts are counted in check.Batch.
type chaosTotals struct {
	simulated, cpu   time.Duration
	struck, verified int
}

func (t *chaosTotals) add(r *chaosRun) {
	if t.cpu += r.CPU; r.Sim != nil {
		t.simulated += r.Sim.Simulated
	}
	t.struck, t.verified = t.struck+r.Struck, t.verified+r.Verified
}

func (t *chaosTotals) sentence(layer string, elapsed time.Duration) string {
	if layer == chaosrun.Real.Name {
		return fmt.Sprintf("%d verified faults in %v: %.0f a minute, %.0f a minute a core", t.verified,
			elapsed.Round(time.Second),
			float64(t.verified)/elapsed.Minutes(), perMinute(t.verified, chaosrun.CPUTime()))
	}
	perMinute := 0.0
	if t.cpu > 0 {
		perMinute = float64(t.struck) / t.cpu.Minutes()
	}
	return fmt.Sprintf(
		"%v simulated in %v: %.0f times real time a core; %d faults with an effect: %.0f a minute a core",
		t.simulated.Round(time.Second), elapsed.Round(time.Second), t.speed(), t.struck, perMinute)
}

// speed returns the ratio of simulated time to CPU time.
func (t *chaosTotals) speed() float64 {
	if t.cpu == 0 {
		return 0
	}
	return t.simulated.Seconds() / t.cpu.Seconds()
}

// perMinute returns the rate of n events in a duration, per minute. It returns 0 for an empty duration.
func perMinute(n int, in time.Duration) float64 {
	if in <= 0 {
		return 0
	}
	return float64(n) / in.Minutes()
}
