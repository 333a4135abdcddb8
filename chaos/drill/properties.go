package drill

import (
	"context"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/monitor"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// application judges the properties of a stored state's canisters. A drill keeps no history, so the events go straight
// to the checker.
type application struct {
	monitor *monitor.Monitor // nil without properties

	mu    sync.Mutex // guards suite
	suite *check.Suite
}

func (a *application) watch(modules []workload.Module) {
	others := slices.DeleteFunc(check.Names(), func(name string) bool { return name == check.Properties })
	a.suite = check.New(check.Config{Without: others})
	a.monitor = monitor.New(modules, func(e history.Event) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.suite.Observe(&e)
	})
}

// sampleProperties queries the invariants on the newest state.
func (r *harness) sampleProperties() {
	r.app.monitor.Sample(r.ctx, func(ctx context.Context, q fsm.Query) (fsm.Result, error) {
		ctx, cancel := context.WithTimeout(node.WithCaller(ctx, q.Caller), r.timeout)
		defer cancel()
		response, err := r.client.Query(ctx, q.Canister, q.Method, q.Arg)
		return monitor.ResultOf(&response), err
	})
}

// judgeProperties judges the final state. That may make rounds, so the replicas must then agree again.
func (r *harness) judgeProperties() error {
	if r.app.monitor == nil {
		return nil
	}
	r.progress("judging the properties")
	var addresses []string
	for _, m := range r.members() {
		addresses = append(addresses, m.HTTP)
	}
	cluster, err := monitor.Dial(addresses)
	if err != nil {
		return err
	}
	defer cluster.Close()
	r.app.monitor.Finish(r.ctx, cluster)
	return r.agree()
}

// conclude adds the finding on the properties to a result. A failed property overrides every verdict except another
// violation.
func (a *application) conclude(ctx context.Context, result *Result) {
	if a.suite == nil {
		return
	}
	f := a.suite.Finish(ctx).Findings[0]
	switch result.Properties = &f; {
	case f.State == check.Broken && result.Verdict != Violation:
		result.Verdict, result.Reason = Violation, check.Properties+": "+f.Reason
	case f.State == check.Open && result.Verdict == Passed:
		result.Verdict, result.Reason = Undecided, check.Properties+": "+f.Reason
	}
}
