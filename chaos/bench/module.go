package bench

import (
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// module benchmarks simulated runs of the user's modules, without faults and under generated plans. Compilation time is
// not counted. It does nothing if Config.Own is nil.
func (b *run) module() error {
	if b.Own == nil {
		return nil
	}
	quiet := speedPlan("", 100)
	quiet.Time.Run = 2 * time.Minute
	if err := b.ownSpeed("three replicas, ten rounds a second", quiet); err != nil {
		return err
	}
	var generated []*plan.Plan
	for seed := uint64(1); seed <= b.Seeds; seed++ {
		generated = append(generated, b.Draw(seed))
	}
	return b.ownSpeed(fmt.Sprintf("generated plans with faults, seeds 1 to %d", b.Seeds), generated...)
}

func (b *run) ownSpeed(work string, plans ...*plan.Plan) error {
	const goal = 50
	var simulated, cpu time.Duration
	var rounds uint64
	for _, p := range plans {
		r, err := b.simulateJob(b.Own(b.ctx, p))
		if err != nil {
			return err
		}
		simulated, cpu, rounds = simulated+r.Simulated, cpu+r.CPU, rounds+r.Commits
	}
	speed := simulated.Seconds() / cpu.Seconds()
	b.figure(display.Figure{Work: "simulated time per CPU time, the given module: " + work,
		Goal: fmt.Sprintf("%dx", goal), Met: speed >= goal,
		Measured: fmt.Sprintf("%.0fx: %v in %v, %d rounds", speed, simulated.Round(time.Second), cpu.Round(time.Millisecond), rounds),
		Values:   map[string]float64{"x": speed}})
	return nil
}
