package application

import (
	"cmp"
	"context"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// IsFSM reports whether m was built from a raft.FSM.
func IsFSM(m workload.Module) bool { return gostate.FSMOf(m.Wasm) != nil }

// warnOfDoubtfulGetters names the getters that generated calls leave out. A search has a note for them instead.
func (a *App) warnOfDoubtfulGetters() {
	if forSearch := a.sources != nil; forSearch {
		return
	}
	for _, m := range a.Modules {
		for _, export := range gostate.DoubtfulGetters(m.Wasm) {
			a.Warn(m.Name + "." + cmp.Or(m.GoMethods[export], export) + " gets no generated calls, since it writes " +
				"or uses local data: to test it, name the calls with --call and --query")
		}
	}
}

// dropBrokenGetters keeps generated calls away from the getters of a raft.FSM that panic or block in the initial state.
func (a *App) dropBrokenGetters() error {
	hasGetters := func(m workload.Module) bool { return IsFSM(m) && len(gostate.FSMOf(m.Wasm).Getters) > 0 }
	generates := a.Spec.Workload == "" && len(a.Calls) == 0
	if generates {
		a.warnOfDoubtfulGetters()
	}

	// Both fields stand for the state of Spec.Data: a.state for workloads, and a.Stored for a runner (RunnerConfig). If
	// the caller has read the state itself (OpenState), only a.state is set, and no runner can start in that state.
	canStart := a.state == nil || a.Stored != nil
	if !generates || !canStart || !slices.ContainsFunc(a.Modules, hasGetters) {
		return nil
	}

	// Try the getters without Raft, in the initial state.
	defer a.slow("trying the getters")()
	cfg, err := a.RunnerConfig()
	if err != nil {
		return err
	}
	target, err := runner.NewTarget(cfg)
	if err != nil {
		return err
	}
	engine, err := target.NewEngine(false)
	if err != nil {
		return err
	}
	defer engine.Close()
	if err := target.DropBrokenGetters(engine); err != nil {
		return err
	}
	a.SaveCompiled()

	// Despite its name, the SnapshotPair of a raft.FSM lists methods that generated calls leave out.
	for i := range a.Modules {
		m := &a.Modules[i]
		if app := target.App(m.Name); len(app.BrokenGetters) > 0 {
			a.Warn(app.BrokenGettersNote())
			m.SnapshotPair = slices.Concat(m.SnapshotPair, app.BrokenGetters)
		}
	}
	return nil
}

// SelectFSM is for a command that is to judge snapshots. If no ordinary program among the modules has its own Snapshot
// and Restore methods, but the package of one also has a raft.FSM, it sets s.PreferFSM. It leaves errors to the build.
// slow is as App.Slow: the analysis of a package compiles it.
func (s *Spec) SelectFSM(ctx context.Context, slow func(step string) (done func())) {
	var ordinary []string
	hasPair := false
	for _, dir := range PackageDirs(s.Modules) {
		done := announceBuild(ctx, dir, slow)
		if gobuild.IsRefusedEarly(ctx, dir, gobuild.Options{Cache: usercache.Default()}) {
			done()
			continue
		}
		_ = gobuild.Open(ctx, dir, gobuild.Flags{}, func(_ context.Context, p *gobuild.Package) error {
			if p.FSM == nil {
				ordinary = append(ordinary, dir)
				hasPair = hasPair || p.Snapshot != nil
			}
			return nil
		})
		done()
	}

	// If the machine cannot be built, the user needs that error.
	flags := gobuild.Flags{PreferFSM: true}
	s.PreferFSM = !hasPair && slices.ContainsFunc(ordinary, func(dir string) (found bool) {
		err := gobuild.Open(ctx, dir, flags, func(_ context.Context, p *gobuild.Package) error {
			found = p.FSM != nil
			return nil
		})
		return found || err != nil
	})
}

// moduleFlags returns the text after --module with which a command line selects the same program as the named module,
// or "" unless that is a Go package. A verdict's advice prints such a command (runner.Canister.ModuleFlags).
func (s *Spec) moduleFlags(name string) string {
	for _, text := range s.Modules {
		if own, path := SplitModule(text); own != name || !gobuild.IsPackage(path) {
			continue
		}
		if s.PreferFSM {
			text += " --fail-on snapshots"
		}
		return text
	}
	return ""
}
