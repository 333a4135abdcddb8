package real

import (
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/knobs"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/memstore"
)

// Supports returns an error for the faults that cannot be injected into real processes without root, and for invalid
// knobs.
func Supports(p *plan.Plan) error {
	errs := []error{p.Supports(plan.Real), knobs.Validate(p)}
	for i := range p.Faults {
		if why := unsupportedReason(&p.Faults[i]); why != "" && len(errs) < 10 {
			errs = append(errs, fmt.Errorf("fault %d (%s): %s", i+1, &p.Faults[i], why))
		}
	}
	return errors.Join(errs...)
}

func unsupportedReason(f *plan.Fault) string {
	switch {
	case cutsPower(*f):
		return "a process that is killed loses no writes: a loss of power needs --sim or --real --exact, " +
			"on a system that allows exact runs"
	case f.Kind == plan.DiskError && f.Op == plan.OpCheckpoint:
		return "op=checkpoint needs --sim; full-disk hits checkpoints here too"
	case f.Kind == plan.DiskError && f.Op == plan.OpReplace:
		return "op=replace needs --sim; op=append hits such appends too"
	case f.Kind == plan.DiskError && f.Op == plan.OpOpen && f.Variant() != plan.Always:
		return "op=open lasts until the fault ends: add mode=always"
	case f.Until == plan.Diverged:
		return "until=diverged needs --sim"
	case f.Kind == plan.CrashIn && f.Mode == plan.InRestore:
		return "mode=restore needs --sim; mode=install is seen here, from the checkpoint's folder"
	}
	return ""
}

// Draw generates a plan that this package can run. Its election timeout is short, so that many faults fit into a run.
func Draw(seed uint64, s plan.Shape) *plan.Plan {
	s.Layer = plan.Real
	if s.Cluster.Election == 0 {
		s.Cluster.Election = generatedElectionTimeout
	}
	if s.Kinds == nil {
		s.Kinds = plan.Kinds(plan.Real)
	}
	if s.Trackers == nil {
		for _, t := range memstore.Trackers() {
			s.Trackers = append(s.Trackers, string(t))
		}
	}
	if s.Opts == nil {
		s.Opts = []string{string(canister.OptNone), string(canister.OptSpeed), string(canister.OptSpeedAndSize)}
	}
	if s.Dense == 0 {
		s.Dense = faultsPerSecond
	}
	s.Adapt = func(f *plan.Fault) bool {
		f.Power = ""
		return unsupportedReason(f) == ""
	}
	return plan.Generate(seed, s)
}

// generatedElectionTimeout is the election timeout of generated plans: several times the response time of a loaded
// machine.
const generatedElectionTimeout = 300 * time.Millisecond

// faultsPerSecond is the target number of effective faults per second in generated plans.
const faultsPerSecond = 6
