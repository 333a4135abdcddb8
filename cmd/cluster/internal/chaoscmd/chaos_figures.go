package chaoscmd

import (
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/sim"
)

// states returns the checkpoints that --until saved.
func (r *chaosRun) states() []sim.State {
	if r.Sim == nil {
		return nil
	}
	return r.Sim.States
}

// figures returns the run's statistics as text. counted says that the count of faults has been printed already.
func (r *chaosRun) figures(counted bool) string {
	count := fmt.Sprintf("%d faults, %d had an effect", r.Faults, r.Struck)
	simCount, realCount, which := count+"; ", count+", ", "these"
	if counted {
		simCount, realCount, which = "", "", "the faults"
	}
	switch {
	case r.Sim != nil:
		total := chaosTotals{simulated: r.Sim.Simulated, cpu: r.CPU}
		text := fmt.Sprintf("%s%s%v simulated in %v: %.0f times real time a core", r.number, simCount,
			total.simulated.Round(time.Millisecond), r.Took.Round(time.Millisecond), total.speed())
		if r.until > total.simulated && len(r.Sim.States) == 0 && total.simulated > 0 {
			text += fmt.Sprintf("\n--until %v had no effect: the run was over before that", r.until)
		}
		if r.untilRound > 0 && len(r.Sim.States) == 0 {
			text += fmt.Sprintf("\n--until-round %d had no effect: the run was over before that", r.untilRound)
		}
		return text
	case r.Real == nil:
		return r.number
	}
	prefix, healed := r.number, "never all equal"
	if r.Command != nil {
		prefix += "in all repetitions of the plan: "
	}
	if r.Exact() {
		prefix += "exact, in virtual time: "
	}
	if r.Real.Converged > 0 {
		healed = fmt.Sprint("equal ", r.Real.Converged.Round(time.Millisecond))
	}
	return fmt.Sprintf("%s%safter %d of %s all replicas were seen equal again: %.0f verified faults a minute, %.0f a "+
		"minute a core; %s after healing", prefix, realCount, r.Verified, which, r.Real.PerMinute(),
		perMinute(r.Verified, r.CPU), healed)
}
