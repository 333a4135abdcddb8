package application

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/precompile"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
)

// App is an application. The caller sets the first group of fields, calls one of the methods that open it, and finally
// calls Close. An App without modules or data stands for the built-in canisters.
type App struct {
	Spec Spec
	// Read reads a file that a flag names, up to a limit in bytes.
	Read workload.ReadFile
	// Progress receives the steps of opening Spec.Data, and Warn any remarks about it or about a Go package.
	Progress, Warn func(string)
	// Slow, if not nil, is called when a build or a compilation begins, and done when it has ended.
	Slow func(step string) (done func())
	// MayUpgrade makes Open prepare the upgrades of Spec.Modules, for plans.
	MayUpgrade bool
	// PlanUpgrades extends MayUpgrade to a raft.FSM, for a plan of the user's. Without it, a raft.FSM is upgraded only
	// if the flags ask for that.
	PlanUpgrades bool
	// ReplaysJSON makes OpenFuzz build modules that take calls in JSON even if the search would generate none.
	ReplaysJSON bool
	// Olds is the result of Spec.OpenOldVersions. Without it, the values of Spec.UpgradeFrom are paths.
	Olds OldVersions

	// Modules are those of Spec.Modules, or those in the state of Spec.Data.
	Modules []workload.Module
	// Outdated names the Modules that a resumed cluster has from another build of the same source.
	Outdated []string
	// Stored is the state of Spec.Data, or nil.
	Stored *storedstate.State
	// Calls are Spec.Calls and Spec.Queries.
	Calls []workload.Call
	// Canisters has the names, principals and properties of the canisters.
	Canisters []chaos.Canister

	// state is the stored state in which a workload begins, or nil.
	state *workload.State
	// text is the contents of Spec.Workload.
	text []byte
	// noQueries is set if the workload has no queries.
	noQueries bool
	// corpus is nil without Spec.Corpus.
	corpus *corpus
	// compiler compiles the modules before a cluster starts. Its field Kept saves their code in the user's cache.
	compiler precompile.Compiler
	// twinsKept saves the compiled code of the modules of UseTwinModules in the user's cache. It may be nil.
	twinsKept *usercache.Mirror
	// temporary has the directories that Close removes.
	temporary []*fsutil.TempDir
	// paired has the built modules whose program has its own Snapshot and Restore (gobuild.Module.HasPair).
	paired []canister.ModuleHash
	// sources has the source of each built Go package. Only a search sets it: if it is nil, packages are built without
	// line coverage and without the hooks for twins.
	sources map[canister.ModuleHash][]gobuild.File
}

// Open reads the modules or the stored state, and the messages for them.
func (a *App) Open(ctx context.Context) error {
	open := a.openInstalled
	if a.Spec.Data != "" {
		open = a.openData
	}
	if err := a.checkCorpus(); err != nil {
		return err
	}
	if err := open(ctx); err != nil || a.Spec.Corpus == "" {
		return err
	}
	return a.OpenCorpus(ctx, a.Spec.Corpus)
}

// openInstalled implements Open for the modules that a run installs.
func (a *App) openInstalled(ctx context.Context) error {
	if len(a.Spec.Modules) == 0 {
		return nil
	}
	if err := a.openModules(ctx); err != nil {
		return err
	}
	all, err := a.checkLoad()
	if err != nil {
		return err
	}

	principals := appproperty.Principals(namesOf(all))
	for _, m := range all {
		a.Canisters = append(a.Canisters,
			chaos.Canister{Name: m.Name, Principal: principals[m.Name], Properties: m.Properties})
	}

	// Upgrades come before the install arguments, since an older version is installed first and needs one too.
	if a.MayUpgrade {
		if err := a.openUpgrades(ctx, principals); err != nil {
			return err
		}
	}
	if err := a.giveArguments(a.Modules, principals); err != nil || !slices.ContainsFunc(a.Modules, IsFSM) {
		return err
	}

	// Getters need the install arguments, and may have been the only queries.
	if err := a.dropBrokenGetters(); err != nil {
		return err
	}
	_, err = a.checkLoad()
	return err
}

// checkLoad opens the workload of one seed, sets a.noQueries, and returns all modules that the workload needs.
func (a *App) checkLoad() ([]workload.Module, error) {
	load, err := a.Load(1)
	if err != nil {
		return nil, err
	}
	w, all, err := load.Open("")
	if err != nil {
		return nil, err
	}
	a.noQueries = len(w.Queries(1, 1)) == 0
	return all, nil
}

// openModules reads Spec.Modules, and what the other flags say about them.
func (a *App) openModules(ctx context.Context) error {
	modules, refusals, err := a.readModules(ctx)
	if err := cmp.Or(err, errors.Join(refusals...)); err != nil {
		return err
	}
	a.Modules = modules
	return a.configure()
}

// configure applies the flags to a.Modules, and reads the messages for them.
func (a *App) configure() error {
	caller, err := a.caller()
	if err != nil {
		return err
	}
	for i := range a.Modules {
		if caller != nil {
			a.Modules[i].Caller = caller
		}
	}
	if err := a.describe(); err != nil {
		return err
	}
	a.warnOfUnknownCommands()
	a.warnOfSnapshotPairs()
	return a.readMessages()
}

// readMessages parses the calls and reads the workload file.
func (a *App) readMessages() (err error) {
	if a.Calls, err = parseCalls(a.Spec.Calls, a.Spec.Queries, a.Modules); err != nil || a.Spec.Workload == "" {
		return err
	}
	if a.text, err = a.Read(a.Spec.Workload, workload.MaxBytes); err != nil {
		return fmt.Errorf("--workload: %w", err)
	}
	return nil
}

func (a *App) parseWorkload() (*workload.Workload, error) {
	return workload.Parse(bytes.NewReader(a.text), a.Spec.Workload)
}

// GivenCalls returns a message for each method that Spec.Calls, Spec.Queries or Spec.Workload name. The result is nil
// only if none of them is set.
func (a *App) GivenCalls() (given []workload.Message, _ error) {
	for _, c := range a.Calls {
		given = append(given, c.Message)
	}
	if a.Spec.Workload == "" {
		return given, nil
	}

	load, err := a.loadMessages(1)
	if err != nil {
		return nil, err
	}
	w, _, err := load.Open("")
	if err != nil {
		return nil, err
	}
	return append([]workload.Message{}, w.Methods()...), nil
}

// Load returns the clients' workload for a seed, or nil to use a plan's built-in one. If Load succeeds for one seed, it
// succeeds for all.
func (a *App) Load(seed uint64) (*workload.Load, error) {
	load, err := a.loadMessages(seed)
	if err == nil && a.corpus != nil {
		load.Corpus, err = a.corpus.script.Encode(seed)
	}
	return load, err
}

// loadMessages is Load without the corpus.
func (a *App) loadMessages(seed uint64) (*workload.Load, error) {
	switch {
	case a.Spec.Workload != "":
		return &workload.Load{Name: a.Spec.Workload, Text: a.text, Modules: a.Modules, State: a.state}, nil
	case a.state != nil:
		return a.state.Draw("calls", a.Modules, a.Calls, seed)
	case len(a.Modules) == 0:
		return nil, nil
	}
	return workload.Draw(a.Modules[0].Name, a.Modules, a.Calls, seed)
}

// Adapt fits a plan to the application, and returns it. For a large state it lengthens the quiet time after the faults,
// and replaces the slow compare tracker. It is idempotent.
func (a *App) Adapt(p *plan.Plan) *plan.Plan {
	if len(a.Modules) == 0 {
		return p
	}

	if a.state.Large() {
		p.Time.Quiet = max(p.Time.Quiet, min(10*time.Second+a.state.Allowance(), plan.MaxTime))
	}
	for i := range p.Replicas {
		r := &p.Replicas[i]
		if a.state.Large() && r.Tracker == string(memstore.TrackerCompare) {
			r.Tracker = string(memstore.TrackerWholePage)
		}
		r.Tracker = cmp.Or(a.Spec.Tracker, r.Tracker)
	}

	if p.Workload.Name = a.Modules[0].Name; a.noQueries {
		p.Workload.Queries, p.Workload.Stale = 0, 0
	}
	return p
}

func (a *App) slow(step string) (done func()) {
	if a.Slow == nil {
		return func() {}
	}
	return a.Slow(a.Olds.reword(step))
}

// Compiling announces that a cluster is about to compile m, if that can take long. The caller then calls done.
func (a *App) Compiling(m workload.Module) (done func()) {
	if len(m.Wasm) < precompile.LargeModule {
		return func() {}
	}
	return a.slow(fmt.Sprintf("compiling %s (%.1f MB)", m.Name, float64(len(m.Wasm))/1e6))
}

// tempDir creates a directory that Close removes.
func (a *App) tempDir(prefix string) (string, error) {
	dir, err := fsutil.MakeTempDir("", prefix)
	if err != nil {
		return "", err
	}
	a.temporary = append(a.temporary, dir)
	return dir.Path, nil
}

// Close saves newly compiled code in the user's cache, and removes the App's temporary directories. It must also be
// called if opening failed.
func (a *App) Close() {
	a.SaveCompiled()
	for _, dir := range a.temporary {
		_ = dir.Remove() // a later command removes any leftovers
	}
}
