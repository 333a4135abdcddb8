package application

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
)

// Resume describes the folder in which a local cluster will start.
type Resume struct {
	// Dir is the folder, which need not exist. It is "" for a temporary one.
	Dir string
	// Upgradable names the canisters that may have another module, since the caller will upgrade them.
	Upgradable []string
}

// openResumed is like openModules, and compares the modules with those in the folder. It must precede the start of the
// replicas, which may move the data to a rule set that the previous release cannot run.
//
// Each release builds other bytes, so a stored module of the same source takes the place of the new one, and is listed
// in a.Outdated. Any other module is an *OtherModuleError.
func (a *App) openResumed(ctx context.Context, r Resume) (err error) {
	var refusals []error
	if a.Modules, refusals, err = a.readModules(ctx); err != nil {
		return err
	}
	others, err := a.otherModules(ctx, r)
	if err != nil {
		return fmt.Errorf("cannot compare --module with the programs in %s, so nothing was changed: %w\n"+
			"To run the stored programs, start it without --module", r.Dir, err)
	}

	for i, m := range a.Modules {
		stored, isOther := others[m.Name]
		if refusals[i] != nil && !isOther { // a stored module is never refused
			return refusals[i]
		}
		if !isOther {
			continue
		}
		if !hasSameSource(stored, m.Wasm) {
			return &OtherModuleError{Name: m.Name}
		}
		if a.Modules[i], err = ParseModule(m.Name, &gobuild.Module{Wasm: stored}); err != nil {
			return fmt.Errorf("the stored module of %s: %w", m.Name, err)
		}
		a.Outdated = append(a.Outdated, m.Name)
	}
	return a.configure()
}

// otherModules returns the modules in the folder that differ from those of a.Modules, by their names.
func (a *App) otherModules(ctx context.Context, r Resume) (map[string][]byte, error) {
	expected := storedstate.Expected{}
	for _, m := range a.Modules {
		if !slices.Contains(r.Upgradable, m.Name) {
			expected[m.Name] = m.Hash
		}
	}
	if r.Dir == "" || len(expected) == 0 {
		return nil, nil
	}

	defer a.slow("reading the programs in " + r.Dir)()
	return storedstate.OtherModules(ctx, r.Dir, expected, func() (string, error) { return a.tempDir("lockstep-state-") })
}

func hasSameSource(stored, built []byte) bool {
	source := metadata.ParseSource(gostate.CustomSections(built)[metadata.SourceSection])
	return source.Matches(stored, gostate.CustomSections(stored)[metadata.SourceSection])
}
