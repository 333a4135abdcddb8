package application

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
)

// copyState copies the state of Spec.Data to the directory scratch, sets a.Stored, and is then like drill.StoredLoad.
func (a *App) copyState(ctx context.Context, scratch string) (start *workload.State, modules []workload.Module,
	err error) {
	a.Stored, err = storedstate.Open(ctx, a.Spec.Data, storedstate.Options{Scratch: scratch, Progress: a.Progress})
	if err == nil {
		for _, note := range a.Stored.Notes {
			a.Warn(note)
		}
		start, modules, err = drill.StoredLoad(a.Stored)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("--data: %w", err)
	}
	return start, modules, nil
}

// openData implements Open for Spec.Data.
func (a *App) openData(ctx context.Context) error {
	scratch, err := a.tempDir("lockstep-state-")
	if err != nil {
		return err
	}
	start, modules, err := a.copyState(ctx, scratch)
	if err != nil {
		return err
	}
	if err := a.OpenState(start, modules); err != nil {
		return err
	}

	for _, k := range a.Stored.Contents.Canisters {
		if i := slices.Index(namesOf(a.Modules), k.Name); i >= 0 {
			a.Canisters = append(a.Canisters,
				chaos.Canister{Name: k.Name, Principal: principalOf(k.ID), Properties: a.Modules[i].Properties})
		}
	}
	return nil
}

func principalOf(id fsm.CanisterID) string {
	return canister.PrincipalText(canister.Principal(uint64(id)))
}

// OpenState is like Open for a state of Spec.Data that the caller has read. It fails if a message is for a canister or
// method that the state lacks, or has an argument that cannot be encoded.
func (a *App) OpenState(s *workload.State, modules []workload.Module) error {
	if a.state, a.Modules = s, modules; len(modules) == 0 {
		if a.Spec.HasMessages() {
			return fmt.Errorf("%s has no canisters to call", a.Spec.Data)
		}
		return nil
	}

	if err := a.configure(); err != nil {
		return err
	}
	if err := a.dropBrokenGetters(); err != nil {
		return err
	}

	// Check the workload of one seed now, so that a wrong name or argument is reported before a cluster starts.
	load, err := a.Load(1)
	if err != nil || load.Text == nil && a.Spec.Workload == "" {
		return err
	}
	w, err := workload.Parse(bytes.NewReader(load.Text), load.Name)
	if err != nil {
		return err
	}
	for _, name := range w.Canisters() {
		if name != fsm.ManagementCanister && !slices.Contains(namesOf(modules), name) {
			return wording.Errorf("workload %s calls canister %s, and %s has %s", load.Name, name, a.Spec.Data,
				moduleNames(modules))
		}
	}
	if w, err = w.For(modules); err == nil {
		a.noQueries = len(w.Queries(1, 1)) == 0
	}
	return err
}
