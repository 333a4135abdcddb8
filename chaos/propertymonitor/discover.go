package propertymonitor

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
)

// Discover finds the properties in the Candid interfaces of the running canisters, skipping the canisters named in
// known. It adds them to m and returns m. If m is nil, it returns the result of New for those canisters. Nothing else
// may use m meanwhile.
func (r *Remote) Discover(ctx context.Context, m *Monitor, known []string, record func(history.Event)) *Monitor {
	deadline := time.Now().Add(waitTimeout)
	modules, err := r.modules(ctx, known)
	for err != nil && pause(ctx, deadline) {
		modules, err = r.modules(ctx, known)
	}
	if err != nil {
		record(history.Event{Kind: history.Judged, Outcome: history.Unknown, Slot: math.MaxUint32,
			Text: "the canisters' properties could not be listed: " + err.Error()})
		return m
	}
	if m == nil {
		return New(modules, record)
	}
	m.add(modules)
	return m
}

// modules returns the names and properties of the running canisters that are not among known.
func (r *Remote) modules(ctx context.Context, known []string) (modules []workload.Module, _ error) {
	status, err := r.Step(ctx)
	if err != nil {
		return nil, err
	}
	for _, c := range status.Canisters {
		if c.Life != fsm.Running || slices.Contains(known, c.Name) {
			continue
		}
		text, err := r.client.Interface(ctx, c.Name)
		if err != nil {
			return nil, err
		}
		service, err := candid.Parse(text)
		if err != nil {
			continue // as without an interface
		}
		var exports appproperty.Exports
		for name, method := range service.Methods {
			if slices.Contains(method.Modes, "query") || slices.Contains(method.Modes, "composite_query") {
				exports.Queries = append(exports.Queries, name)
			} else {
				exports.Updates = append(exports.Updates, name)
			}
		}
		modules = append(modules, workload.Module{Name: c.Name, Properties: appproperty.Find(exports, service)})
	}
	return modules, nil
}
