package chaos

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/chaos/propertymonitor"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
)

// Canister describes a canister that is installed in a run's cluster, with the properties that it declares.
type Canister struct {
	Name       string          `json:"name"`
	Principal  string          `json:"principal"`
	Properties appproperty.Set `json:"properties"`
}

// installAll installs the modules that the cluster lacks, and finds the properties of all its canisters.
func (r *run) installAll(ctx context.Context, modules []workload.Module) error {
	expected, err := r.giveArguments(ctx, modules)
	if err != nil {
		return err
	}
	if err := r.remote.install(ctx, modules); err != nil {
		return err
	}
	installed, err := r.remote.canisters(ctx)
	if err != nil {
		return err
	}
	var judged []workload.Module
	for _, c := range installed {
		principal := principalOf(c.ID)
		if want, ok := expected[c.Name]; ok && want != principal {
			return wording.Errorf("canister %s became %s, not %s as --init and the environment variables assumed: "+
				"use a new data folder", c.Name, principal, want)
		}
		m, err := r.moduleOf(ctx, c.Name, modules)
		if err != nil {
			return err
		}
		judged = append(judged, m)
		r.installed = append(r.installed, Canister{Name: c.Name, Principal: principal, Properties: m.Properties})
	}
	if !r.NoProperties {
		r.remote.monitor = propertymonitor.New(judged, r.record.add)
	}
	return nil
}

// giveArguments predicts the principal that each canister will have once modules are installed, and passes the
// principals to RunConfig.Arguments, which sets the install arguments. It returns the prediction, by canister name.
func (r *run) giveArguments(ctx context.Context, modules []workload.Module) (map[string]string, error) {
	if r.Arguments == nil {
		return nil, nil
	}
	there, err := r.remote.canisters(ctx)
	if err != nil {
		return nil, err
	}
	principals, used := map[string]string{}, map[uint64]bool{}
	for _, c := range there {
		principals[c.Name], used[c.ID] = principalOf(c.ID), true
	}
	next := uint64(0)
	for _, m := range modules {
		if principals[m.Name] != "" {
			continue
		}
		if next == 0 {
			if next, err = r.remote.nextCanister(ctx); err != nil {
				return nil, err
			}
		}
		for used[next] {
			next++
		}
		principals[m.Name], used[next] = principalOf(next), true
	}
	return principals, r.Arguments(modules, principals)
}

// nextCanister returns the ID that the next installed canister will get, according to the replica that is furthest
// ahead.
func (r *remote) nextCanister(ctx context.Context) (next uint64, err error) {
	for i, address := range r.addresses {
		held, err := r.client.HoldState(ctx, address, uint64(fsm.NewestRound))
		if err == nil {
			next, err = max(next, held.NextCanister), held.Drop(ctx)
		}
		if err != nil {
			return 0, fmt.Errorf("state of %s: %w", r.names[i], err)
		}
	}
	return next, nil
}

func principalOf(id uint64) string { return canister.PrincipalText(systemapi.Principal(id)) }

// moduleOf returns the entry of modules with the given canister name. For a canister that an earlier run installed, it
// builds a Module without code, with only the methods and properties in the canister's Candid interface.
func (r *run) moduleOf(ctx context.Context, name string, modules []workload.Module) (workload.Module, error) {
	if i := slices.IndexFunc(modules, func(m workload.Module) bool { return m.Name == name }); i >= 0 {
		return modules[i], nil
	}
	m := workload.Module{Name: name}
	did, err := r.remote.client.Interface(ctx, name)
	if err != nil {
		return m, wording.Errorf("ask for the interface of canister %s: %w", name, err)
	}
	d, err := candid.Parse(did)
	if err != nil {
		return m, nil // as canister.Interface, which takes an unreadable interface for none
	}
	for method, signature := range d.Methods {
		if slices.Contains(signature.Modes, "query") || slices.Contains(signature.Modes, "composite_query") {
			m.Queries = append(m.Queries, method)
		} else {
			m.Updates = append(m.Updates, method)
		}
	}
	m.Describe(d)
	return m, nil
}

// canisters lists the canisters that any replica knows, in the order of their installation.
func (r *remote) canisters(ctx context.Context) ([]node.CanisterReport, error) {
	byID, answered := map[uint64]node.CanisterReport{}, false
	var failure error
	for i, address := range r.addresses {
		status, err := r.client.Status(ctx, address)
		if err != nil {
			failure = wording.Errorf("ask %s for its canisters: %w", r.names[i], err)
			continue
		}
		answered = true
		for _, c := range status.Canisters {
			byID[c.ID] = c
		}
	}
	if !answered {
		return nil, failure
	}
	var all []node.CanisterReport
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		all = append(all, byID[id])
	}
	return all, nil
}

// driveAndWatch is like drive, and also checks the application's properties during and after the run. It skips the
// final check if the run has already failed.
func (r *run) driveAndWatch() (elapsed time.Duration, err error) {
	cluster, err := propertymonitor.Dial(r.remote.addresses)
	if err != nil {
		return 0, err
	}
	defer cluster.Close()
	stop := cluster.Watch(r.ctx, r.remote.monitor)
	elapsed = r.drive()
	stop()
	select {
	case <-r.record.violated:
	case <-r.observer.Disagreed():
	default:
		if !r.lost() {
			ctx, release := r.record.busy.UntilInterrupted(r.ctx, r.Stop)
			defer release()
			r.remote.monitor.Finish(ctx, cluster)
		}
	}
	return elapsed, nil
}
