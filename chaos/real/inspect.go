package real

import (
	"context"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/internal/inspect"
	"github.com/lockstep-raft/lockstep/chaos/internal/replicahooks"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/access"
)

// inspectTimeout bounds an inspection during the faults. It is short, since a suspended replica would otherwise delay
// the following inspections.
const inspectTimeout = 500 * time.Millisecond

// hasSite reports whether the run installs the canister of inspect.Site. That canister uses up a principal, so it is
// left out if the user supplies canisters or a command, or if the workload predicts the principals of new canisters.
func (r *run) hasSite() bool {
	return r.Load == nil && r.Command == nil && !r.work.Workload.ManagesCreated()
}

// prepareInspections creates the run's inspector, if the plan has inspections.
func (r *run) prepareInspections(ctx context.Context, client *node.Client) error {
	if r.plan.Workload.Inspections == 0 {
		return nil
	}
	reader, err := replicahooks.Credentials(r.certs(), access.Read)
	if err != nil {
		return err
	}
	c := inspect.Config{Client: r.caller.config, ReadToken: reader.Token, Cluster: r.cluster, Seed: r.plan.Seed,
		Site: r.hasSite(), Record: r.record}
	if c.Site {
		site, err := inspect.Site()
		if err == nil {
			err = install(ctx, client, site)
		}
		if err != nil {
			return err
		}
	}
	r.inspector, err = inspect.New(c)
	return err
}

// inspect runs inspections at the plan's rate until the clients stop.
func (cs *clients) inspect() {
	r := cs.run
	for ctxwait.Sleep(cs.ctx, time.Duration(float64(time.Second)/r.plan.Workload.Inspections)) {
		r.callMu.RLock()
		ctx, cancel := context.WithTimeout(cs.ctx, inspectTimeout)
		r.inspector.Next(ctx)
		cancel()
		r.callMu.RUnlock()
	}
}

// finishInspections repeats the inspections that got no answer during the faults. The clients must have ended.
func (r *run) finishInspections(ctx context.Context) {
	if r.inspector != nil {
		ctx, cancel := r.busy.WithTimeout(ctx, r.plan.Time.Quiet)
		defer cancel()
		r.inspector.Finish(ctx)
	}
}
