package bench

import (
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// speeds measures the simulation speed of lightly loaded clusters, at about ten rounds a second.
func (b *run) speeds() error {
	for _, of := range []struct {
		work, workload   string
		goal, checkpoint int
	}{
		{"three replicas, ten rounds a second, a trivial canister", sim.TrivialWorkload, 700, 0},
		{"the same with Wasm memory, tracking, checkpoints on disk", "uniform", 100, 100},
	} {
		r, err := b.simulate(speedPlan(of.workload, of.checkpoint))
		if err != nil {
			return err
		}
		speed := r.Simulated.Seconds() / r.CPU.Seconds()
		b.figure(display.Figure{Work: "simulated time per CPU time: " + of.work, Goal: fmt.Sprintf("%dx", of.goal),
			Met:      speed >= float64(of.goal),
			Measured: fmt.Sprintf("%.0fx: %v in %v, %d rounds", speed, r.Simulated.Round(time.Second), r.CPU.Round(time.Millisecond), r.Commits),
			Values:   map[string]float64{"x": speed}})
	}
	return nil
}

func speedPlan(workload string, checkpoint int) *plan.Plan {
	p := &plan.Plan{Seed: 1, Time: plan.Time{Run: 10 * time.Minute, Quiet: 10 * time.Second},
		Workload: plan.Workload{Name: workload, Seed: 1, Clients: 4, Rate: 10}}
	for _, t := range []string{"prefetch", "cow", "adaptive"} {
		p.Replicas = append(p.Replicas, plan.Options{Tracker: t, Checkpoint: checkpoint})
	}
	return p
}

// simulate runs a plan in the simulator. It returns an error if the run finds a violation or fails.
func (b *run) simulate(p *plan.Plan) (sim.Result, error) { return b.simulateJob(sim.Job{Plan: p}) }

func (b *run) simulateJob(job sim.Job) (sim.Result, error) {
	o := b.Pool.Run(b.ctx, job)
	if o.Err != nil {
		return o.Result, o.Err
	}
	if j := o.Result.Verdict.Judgement; j == verdict.Violation || j == verdict.HarnessError {
		return o.Result, fmt.Errorf("seed %d: %s", job.Plan.Seed, o.Result.Verdict.Sentence)
	}
	return o.Result, nil
}

// generated simulates randomly generated plans, and measures the faults injected per minute of CPU time. Only runs that
// end with all replicas in agreement contribute faults.
func (b *run) generated() error {
	var cpu, simulated time.Duration
	struck, undecided := uint64(0), 0
	for seed := uint64(1); seed <= b.Seeds; seed++ {
		r, err := b.simulate(b.Draw(seed))
		if err != nil {
			return err
		}
		cpu, simulated = cpu+r.CPU, simulated+r.Simulated
		if r.Verdict.Judgement != verdict.Agreed { // its faults are not verified
			undecided++
			continue
		}
		struck += r.Struck
	}
	rate := perMinute(struck, cpu)
	b.figure(display.Figure{Work: fmt.Sprintf("verified faults per CPU minute, simulated, seeds 1 to %d", b.Seeds),
		Goal: "5000", Met: rate >= 5000,
		Measured: fmt.Sprintf("%.0f; %.0f times real time, %d undecided", rate, simulated.Seconds()/cpu.Seconds(), undecided),
		Values:   map[string]float64{"faults a minute": rate, "x": simulated.Seconds() / cpu.Seconds()}})
	return nil
}

// reals runs randomly generated plans on real processes, and measures the faults per minute of CPU time. A fault counts
// only if it had an effect and the replicas agreed again afterwards (RealRun.Verified).
func (b *run) reals() error {
	if b.Real == nil {
		return nil
	}
	var cpu time.Duration
	verified := uint64(0)
	for seed := uint64(1); seed <= b.RealSeeds; seed++ {
		r, err := b.Real(b.ctx, seed)
		if err != nil {
			return fmt.Errorf("seed %d: %w", seed, err)
		}
		cpu, verified = cpu+r.CPU, verified+uint64(r.Verified)
	}
	rate := perMinute(verified, cpu)
	b.figure(display.Figure{Work: fmt.Sprintf("verified faults per CPU minute, real, seeds 1 to %d", b.RealSeeds),
		Goal: "150", Met: rate >= 150,
		Measured: fmt.Sprintf("%.0f: %d in %v", rate, verified, cpu.Round(time.Second)), Values: map[string]float64{"faults a minute": rate}})
	return nil
}

func perMinute(n uint64, in time.Duration) float64 { return float64(n) / max(in, 1).Minutes() }
