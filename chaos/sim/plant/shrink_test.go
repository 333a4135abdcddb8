package plant

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
)

// shrunkSlice is what a default test run shrinks. The full sweep adds two bugs with long plans, one of them found by the
// liveness checker.
var shrunkSlice = "missed-write stale-read" + sweep.Size("", " raft-store-error-wedge checkpoint-without-globals")

// shrunkAll is what LOCKSTEP_PLANTS=all shrinks in addition to every bug on unguarded raft.
const shrunkAll = "canary missed-write checkpoint-without-globals no-folder-sync ack-before-durable vote-not-kept stale-read money-lost"

// A shrunk plan still fails because of the bug: without the bug, it passes. LOCKSTEP_PLANTS is as in TestPlants.
func TestShrunkPlansAgreeWithoutTheBug(t *testing.T) {
	wanted := os.Getenv("LOCKSTEP_PLANTS")
	if wanted == "" {
		wanted = shrunkSlice
	}
	pool := testPool(t)
	for _, p := range All() {
		if !slices.Contains(strings.Fields(wanted), p.Name) && (wanted != "all" || !p.Bare && !slices.Contains(strings.Fields(shrunkAll), p.Name)) {
			continue
		}
		t.Run(p.Name, func(t *testing.T) {
			shrunk := shrink(t, pool, p)
			for order := range uint64(3) {
				o := runWithEnoughWork(t.Context(), pool, sim.Job{Plan: shrunk.Plan, Order: order})
				// The remaining faults may have an effect only with the bug, or only in the order that failed.
				if v := o.Result.Verdict; v.Judgement != verdict.Agreed && !v.Untested {
					t.Fatalf("after %d attempts, without the bug: %.500s %v\n%s", shrunk.Attempts, o.Result.Verdict.Sentence, o.Err, shrunk.Plan)
				}
			}
			t.Logf("%d attempts\n%s", shrunk.Attempts, shrunk.Plan)
		})
	}
}

// noEffect matches the reason that a verdict gives, before others, if no fault had an effect.
var noEffect = regexp.MustCompile(`faults-fired: [^;]*; `)

// runWithEnoughWork runs a shrunk plan. If a bug needs no successful call, shrinking may leave so few that the outage
// refuses them all, and such a run is rightly undecided. If that is the verdict's only reason, runWithEnoughWork
// returns the outcome of the same plan without its bound on operations.
func runWithEnoughWork(ctx context.Context, pool *sim.Pool, job sim.Job) sim.Outcome {
	o := pool.Run(ctx, job)
	v := o.Result.Verdict
	if noEffect.ReplaceAllString(v.Sentence, "") != "UNDECIDED: "+check.NothingDone(v.Calls)+"." {
		return o
	}
	job.Plan = job.Plan.Clone()
	job.Plan.Workload.Operations = 0
	return pool.Run(ctx, job)
}

// shrink searches for the smallest plan that fails in the same way as the bug's own plan.
func shrink(t *testing.T, pool *sim.Pool, p Plant) plan.Shrunk {
	t.Helper()
	c, err := Run(t.Context(), pool, p)
	if err != nil || !c.OK {
		t.Fatalf("it is not caught: %s, %v", c, err)
	}
	attempts := 1
	if !facility.Available(t, sim.Exact(), facility.Ptrace) { // another run of the same plan may find what this one missed
		attempts = 2
	}
	shrunk, err := plan.Shrink(t.Context(), c.Last.Plan, func(ctx context.Context, least *plan.Plan) (bool, error) {
		for range attempts {
			o := pool.Run(ctx, sim.Job{Plan: least, Plant: p.Name})
			if by, others := found(o.Result.Verdict); by == c.By || slices.Contains(others, c.By) {
				return true, nil
			}
		}
		return false, ctx.Err()
	}, plan.ShrinkLimits{})
	if err != nil {
		t.Fatal(err)
	}
	return shrunk
}
