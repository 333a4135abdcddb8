package application

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/precompile"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// fuzzTarget is an App while it is converted to a runner.Config. The Config's canisters are in the order of
// App.Modules.
type fuzzTarget struct {
	*App
	cfg *runner.Config
	// seed selects the messages of a generated workload.
	seed uint64
	// principals maps the name of each simulated user and each canister to its principal.
	principals map[string]string
}

// OpenFuzz is like Open for the fuzzer, and sets the fields of cfg that describe the application. Unlike other
// commands, the fuzzer takes both Spec.Data and Spec.Modules: a module with the name of a stored canister is its
// upgrade. seed is that of the search. scratch is a directory for the copy of Spec.Data.
func (a *App) OpenFuzz(ctx context.Context, cfg *runner.Config, seed uint64, scratch string) (err error) {
	if cfg.Owner, err = a.caller(); err != nil {
		return err
	}
	cfg.PreferFSM = a.Spec.PreferFSM

	// A replay gets the same module as a search, although it reports no coverage.
	a.sources = map[canister.ModuleHash][]gobuild.File{}
	t, next := fuzzTarget{App: a, cfg: cfg, seed: seed, principals: sequence.Users(cfg.Owner)}, fsm.CanisterID(1)
	if a.Spec.Data != "" {
		if err := t.addStored(ctx, scratch); err != nil {
			return err
		}
		next = a.Stored.Contents.NextCanister
	}
	if err := t.addModules(ctx, next); err != nil {
		return err
	}
	if err := t.describeCanisters(ctx); err != nil {
		return err
	}
	if err := t.addMessages(); err != nil {
		return err
	}
	t.setCache()
	return nil
}

// setCache gives the search Spec.Cache, or else a temporary directory with code from the user's cache. Without both,
// the search keeps its code in memory.
func (t *fuzzTarget) setCache() {
	if t.cfg.Cache = t.Spec.Cache; t.cfg.Cache != "" || usercache.Default() == nil {
		return
	}

	modules := slices.Clone(t.Modules)
	for _, k := range t.cfg.Canisters {
		if k.Old != nil {
			modules = append(modules, *k.Old)
		}
	}
	if dir, err := t.tempDir("lockstep-modules-"); err == nil {
		t.cfg.Cache, t.compiler.Kept = dir, precompile.Restore(dir, modules)
	}
}

// addStored adds the canisters of Spec.Data.
func (t *fuzzTarget) addStored(ctx context.Context, scratch string) (err error) {
	if _, t.Modules, err = t.copyState(ctx, scratch); err != nil {
		return err
	}
	t.addRestored()
	return nil
}

// addRestored adds the canisters of App.Stored, without their modules.
func (t *fuzzTarget) addRestored() {
	for i := range t.Modules {
		t.cfg.Canisters = append(t.cfg.Canisters,
			runner.Canister{ID: t.Stored.Contents.Canisters[i].ID, Restored: true})
	}
	t.cfg.Restore = func(m *fsm.Machine) error {
		checkpoint, err := snapshot.OpenDirLazily(t.Stored.Checkpoint)
		if err != nil {
			return err
		}
		return errors.Join(m.RestoreCheckpoint(checkpoint), checkpoint.Close())
	}
}

// addModules adds the canisters of Spec.Modules in the order of their names, as other commands install them. Their IDs
// begin at next.
func (t *fuzzTarget) addModules(ctx context.Context, next fsm.CanisterID) error {
	modules, _, err := t.readModules(ctx) // a search has no cluster
	if err == nil {
		modules, err = workload.CompleteModules(modules, nil)
	}

	// A module with the name of a stored canister is its upgrade, and the stored module becomes the old version.
	for _, m := range modules {
		if i := slices.Index(namesOf(t.Modules), m.Name); i >= 0 {
			t.cfg.Canisters[i].Old, t.Modules[i] = new(t.Modules[i]), m
			continue
		}
		for slices.ContainsFunc(t.cfg.Canisters, func(c runner.Canister) bool { return c.ID == next }) {
			next++ // a stored canister was created with this specified_id
		}
		t.Modules, t.cfg.Canisters = append(t.Modules, m), append(t.cfg.Canisters, runner.Canister{ID: next})
		next++
	}

	if err == nil && len(t.Modules) == 0 {
		return fmt.Errorf("--data %s has no canister", t.Spec.Data)
	}
	return err
}

// unnamed removes the NAME= that a flag's values may have even if there is only one canister.
func (a *App) unnamed(values []string) (out []string) {
	for _, v := range values {
		if len(a.Modules) == 1 {
			v = strings.TrimPrefix(v, a.Modules[0].Name+"=")
		}
		out = append(out, v)
	}
	return out
}

// describeCanisters gives each canister its module, environment variables, older module and arguments.
func (t *fuzzTarget) describeCanisters(ctx context.Context) error {
	t.Spec.Interfaces = t.unnamed(t.Spec.Interfaces)
	if err := t.describe(); err != nil {
		return err
	}

	// Environment variables and arguments may name any canister, so all principals are needed first.
	names, canisters := namesOf(t.Modules), map[string]string{}
	for i, k := range t.cfg.Canisters {
		canisters[names[i]] = principalOf(k.ID)
	}
	maps.Copy(t.principals, canisters)
	for i, m := range t.Modules {
		m.Variables = appproperty.Variables(canisters)
		t.cfg.Canisters[i].Module, t.cfg.Canisters[i].Source = m, t.sources[m.Hash]
		t.cfg.Canisters[i].ModuleFlags = t.Spec.moduleFlags(m.Name)
	}

	// The old modules are set before --init, whose text is encoded for them too.
	olds, oldsErr := appproperty.ByModule(t.unnamed(t.Spec.UpgradeFrom), names)
	inits, initsErr := appproperty.Inits(unnamedInits(t.Spec.Inits, t.Modules), names, t.principals)
	args, argsErr := appproperty.Inits(t.unnamed(t.Spec.UpgradeArgs), names, t.principals)
	setOld := func(k *runner.Canister, path string) error { return t.setOldOfSearch(ctx, k, path) }
	err := errors.Join(t.apply("--upgrade-from", olds, oldsErr, setOld), t.apply("--init", inits, initsErr, t.setInit),
		t.apply("--upgrade-arg", args, argsErr, setUpgradeArg))

	// An old version that could not be built is left to the native judge (see setOldOfSearch).
	for i, name := range names {
		if v := t.Olds[name]; v != nil && v.Unbuilt != nil {
			t.cfg.Canisters[i].DropOld()
		}
	}
	return err
}

// setOldOfSearch is like setOld. The upgrade of a raft.FSM is judged natively if both versions have their source, so
// the search can then do without the old module.
func (t *fuzzTarget) setOldOfSearch(ctx context.Context, k *runner.Canister, path string) error {
	err := t.setOld(ctx, k, path)

	v := t.Olds[k.Name]
	hasSources := v != nil && gobuild.IsPackage(v.Path) && PackageDirs(t.Spec.Modules)[k.Name] != ""
	if !hasSources || !IsFSM(k.Module) || t.cfg.FailOn.Has(sequence.ProblemState) {
		return err
	}
	if err == nil {
		k.OldIsOptional = IsFSM(*k.Old)
		return nil
	}

	// The old module is missing. That is only a warning if the native judge can run, which it cannot with --data.
	runsNatively := t.Spec.Data == ""
	if !runsNatively || ctx.Err() != nil {
		return err
	}
	v.Unbuilt = err
	reason, _, _ := strings.Cut(err.Error(), "\n")
	t.Warn(fmt.Sprintf("the old version of %s cannot be built as a module, so its upgrade is tried only natively (%s)",
		k.Name, strings.TrimRight(strings.TrimPrefix(reason, "--upgrade-from: "), ".:")))
	return nil
}

// apply calls set with each canister that has a value of the flag. err is the error of assigning the values.
func (t *fuzzTarget) apply(flag string, values map[string]string, err error,
	set func(*runner.Canister, string) error) error {
	for i := range t.cfg.Canisters {
		if value, ok := values[t.Modules[i].Name]; ok && err == nil {
			err = set(&t.cfg.Canisters[i], value)
		}
	}
	if err != nil && !strings.HasPrefix(err.Error(), flag) {
		return fmt.Errorf("%s: %w", flag, err)
	}
	return err
}

// setOld reads or builds the version that --upgrade-from gives for k, and makes it k.Old.
func (a *App) setOld(ctx context.Context, k *runner.Canister, path string) error {
	if k.Restored {
		return wording.Errorf("canister %s begins with its module in --data", k.Name)
	}
	if v := a.Olds[k.Name]; v != nil {
		path = v.Path
		for _, warning := range v.Warnings() {
			a.Warn(v.Given + ": " + warning)
		}
	}

	old, _, err := a.readNamed(ctx, "--upgrade-from", k.Name+"="+path) // its upgrade may be the fix of a refusal
	if err != nil {
		if v := a.Olds[k.Name]; v != nil && v.tree != nil && ctx.Err() == nil {
			return errors.New(v.Explain(ctx, err))
		}
		return err
	}

	// An old module without an interface is assumed to have that of the new one.
	if k.Old, old.Variables = &old, k.Variables; old.Interface == nil && k.Interface != nil {
		old.Describe(k.Interface)
	}
	return nil
}

// setInit encodes the text of --init for k, and for its old version if it has one.
func (t *fuzzTarget) setInit(k *runner.Canister, text string) (err error) {
	if k.Restored {
		return wording.Errorf("canister %s is installed already, in --data: use --upgrade-arg", k.Name)
	}
	if k.Old != nil {
		if k.Old.Arg, err = initArgument(k.Old, text); err != nil {
			return err
		}
	}
	if k.Arg, err = initArgument(&k.Module, text); k.Old != nil && len(t.Spec.UpgradeArgs) > 0 {
		return nil // the text need not fit the new module, which may get its argument from --upgrade-arg
	}
	return err
}

// setUpgradeArg encodes an upgrade argument with the types of the install argument if possible. A Candid interface does
// not describe upgrades, so otherwise the types are inferred from the text. Integers then need annotations.
func setUpgradeArg(k *runner.Canister, text string) (typed error) {
	if k.UpgradeArg, typed = initArgument(&k.Module, text); typed == nil {
		return nil
	}

	arg, err := candid.Encode(text, nil)
	if err != nil {
		return typed
	}

	// A bare number is encoded as an int, which may not be the type that the module expects.
	parts, _ := candid.Parts(nil, arg)
	isInt := func(p candid.Part) bool { return p.Type.Kind == candid.Int }
	if !strings.Contains(text, ":") && slices.ContainsFunc(parts, isInt) {
		return fmt.Errorf("%w; if upgrades take other types than installations, write them: (5 : nat)", typed)
	}
	k.UpgradeArg = arg
	return nil
}

// workloadSeeds is how many messages of Spec.Workload seed the search.
const workloadSeeds = 1000

// addMessages sets the calls of the simulated users, and the messages that seed the search.
func (t *fuzzTarget) addMessages() error {
	for _, texts := range [][]string{t.Spec.Calls, t.Spec.Queries} {
		for i := range texts { // an unknown ${NAME} is not an error: a call's argument may contain any text
			texts[i], _ = appproperty.Expand(texts[i], t.principals)
		}
	}

	err := t.readMessages()
	if t.cfg.Calls = t.Calls; err != nil || t.Spec.Workload == "" {
		return err
	}

	w, err := t.parseWorkload()
	if err == nil {
		w, err = w.For(t.Modules)
	}
	if err != nil {
		return err
	}
	for _, name := range w.Canisters() {
		if !slices.Contains(namesOf(t.Modules), name) {
			return wording.Errorf("--workload calls canister %s, which is no --module", name)
		}
	}

	for i := range min(w.Len(), workloadSeeds) {
		t.cfg.Messages = append(t.cfg.Messages, w.Message(t.seed, i))
	}
	return nil
}
