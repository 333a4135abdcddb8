package drill

import (
	"context"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/propertymonitor"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
)

// application checks the properties, such as invariants, that the user's canisters declare. A drill records
// no history, so the monitor's events are passed directly to the checker.
type application struct {
	monitor *propertymonitor.Monitor // nil without properties

	mu     sync.Mutex // guards the fields below
	suite  *check.Suite
	failed bool // a property was false
}

func (a *application) watch(modules []workload.Module) {
	others := slices.DeleteFunc(check.Names(), func(name string) bool { return name == check.Properties })
	a.suite = check.New(check.Config{Without: others})
	a.monitor = propertymonitor.New(modules, func(e history.Event) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.suite.Observe(&e)
		a.failed = a.failed || e.Outcome == history.Refused
	})
}

// anyFalse reports whether a property has been false so far.
func (a *application) anyFalse() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.failed
}

// sampleProperties queries the invariants on the newest state.
func (r *harness) sampleProperties() {
	r.app.monitor.Sample(r.ctx, func(ctx context.Context, q fsm.Query) (fsm.Result, error) {
		ctx, cancel := context.WithTimeout(node.WithCaller(ctx, q.Caller), r.timeout)
		defer cancel()
		response, err := r.client.Query(ctx, q.Canister, q.Method, q.Arg)
		return propertymonitor.ResultOf(&response), err
	})
}

// judgeProperties checks the canisters' properties on the final state. The check may commit further rounds, so it then
// waits for the replicas to agree again.
func (r *harness) judgeProperties() error {
	if r.app.monitor == nil {
		return nil
	}
	r.progress("judging the properties")
	var addresses []string
	for _, m := range r.members() {
		addresses = append(addresses, m.HTTP)
	}
	cluster, err := propertymonitor.Dial(addresses)
	if err != nil {
		return err
	}
	defer cluster.Close()
	r.app.monitor.Finish(r.ctx, cluster)
	return r.agree()
}

// conclude stores the outcome of the property check in result. A violated property makes the verdict Violation, and an
// undecided one turns Passed into Undecided. An earlier violation keeps its reason.
func (a *application) conclude(ctx context.Context, result *Result) {
	if a.suite == nil {
		return
	}
	judged := a.suite.Finish(ctx)
	f := judged.Findings[0]
	reason := wording.Format("%s: %s", check.Properties, wording.Of(&judged, f.Reason))
	switch result.Properties = &f; {
	case f.State == check.Broken && result.Verdict != verdict.Violation:
		result.end(verdict.Violation, reason)
	case f.State == check.Open && result.Verdict == verdict.Passed:
		result.end(verdict.Undecided, reason)
	}
}
