package application

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

func namesOf(modules []workload.Module) []string {
	return (&workload.Load{Modules: modules}).Canisters()
}

// readModules reads Spec.Modules. refusals has, for each, why it cannot work on a cluster, or nil.
func (a *App) readModules(ctx context.Context) (modules []workload.Module, refusals []error, err error) {
	for _, text := range a.Spec.Modules {
		m, refusal, err := a.readNamed(ctx, "--module", text)
		if err != nil {
			return nil, nil, err
		}
		modules = append(modules, m)
		refusals = append(refusals, refusal)
	}
	return modules, refusals, nil
}

// ReadModule returns the contents of a module file. If path is a directory, it builds the Go package there, and
// refuses one that cannot work on a cluster.
func (a *App) ReadModule(ctx context.Context, path string) (*gobuild.Module, error) {
	m, err := a.readAnyModule(ctx, path)
	if err != nil {
		return nil, err
	}
	return m, m.NotForClusters
}

// readAnyModule is like ReadModule, but also returns a package that cannot work on a cluster.
func (a *App) readAnyModule(ctx context.Context, path string) (*gobuild.Module, error) {
	if path == "-" || !gobuild.IsPackage(path) {
		file, err := a.Read(path, workload.MaxModuleBytes)
		return &gobuild.Module{Wasm: file}, err
	}

	// A search's module gets line coverage and the hooks for twins. It takes calls in JSON only if they may be needed.
	done := announceBuild(ctx, path, a.slow)
	forSearch := a.sources != nil
	options := gobuild.Options{Cache: usercache.Default(), Cover: forSearch, Twins: forSearch}
	options.NoJSON = forSearch && !a.ReplaysJSON
	options.GivenJSON = options.NoJSON && a.Spec.givesJSON()
	options.Flags.PreferFSM = a.Spec.PreferFSM
	m, err := gobuild.Build(ctx, path, options)
	done()
	if err != nil {
		return nil, err
	}

	for _, warning := range m.Warnings {
		a.Warn(a.Olds.reword(warning))
	}
	return m, nil
}

// WriteClient writes the typed client of the Go package in dir into the directory out.
func (a *App) WriteClient(ctx context.Context, dir, out string) (gobuild.WrittenClient, error) {
	done := announceBuild(ctx, dir, a.slow)
	written, warnings, err := clientOf(dir, out).Write(ctx, dir)
	done()
	for _, warning := range warnings {
		a.Warn(warning)
	}
	return written, err
}

// RefreshClient is like WriteClient, with the rules of gobuild.Client.Refresh.
func (a *App) RefreshClient(ctx context.Context, dir, out string,
	isCurrent func() bool) (gobuild.WrittenClient, error) {
	done := a.slow("generating the client of " + dir)
	written, warnings, err := clientOf(dir, out).Refresh(ctx, dir, isCurrent)
	done()
	for _, warning := range warnings {
		a.Warn(warning)
	}
	return written, err
}

func clientOf(dir, out string) gobuild.Client {
	return gobuild.Client{Dir: out, Program: workload.ModuleName(dir)}
}

// ParseModule is workload.ParseModule with advice for a plain WASI program and for a large Go package. The refusal
// itself cannot say more, since its text is replicated.
func ParseModule(name string, file *gobuild.Module) (workload.Module, error) {
	m, err := workload.ParseModule(name, file.Wasm)
	if m.IsGoPackage() { // only twins call these, and no message lists them
		m.Updates = slices.DeleteFunc(m.Updates, metadata.IsForTwins)
	}

	const advice = ". For a Go program, pass the directory of an ordinary package instead: see cluster build --help"
	if err != nil && strings.Contains(err.Error(), "a WASI command") {
		err = fmt.Errorf("%w%s", err, advice)
	} else if m.Warning != "" && bytes.Contains(m.Wasm, []byte("wasi_snapshot_preview1")) {
		m.Warning += advice
	}
	return m, file.WithSizeAdvice(err)
}

// SplitModule parses [NAME=]PATH.
func SplitModule(text string) (name, path string) {
	if name, path, named := strings.Cut(text, "="); named {
		return name, path
	}
	return workload.ModuleName(text), text
}

// PackageDirs returns the directories of the Go packages among the values of --module, by their canisters' names.
func PackageDirs(modules []string) map[string]string {
	dirs := map[string]string{}
	for _, text := range modules {
		if name, path := SplitModule(text); gobuild.IsPackage(path) {
			dirs[name] = path
		}
	}
	return dirs
}

// TestedPackages returns the PackageDirs whose unit tests a search may run.
func (s *Spec) TestedPackages() map[string]string {
	if s.NoUnitTests {
		return nil
	}
	return PackageDirs(s.Modules)
}

// ReadNamedModule reads [NAME=]PATH, the value of a flag, and refuses a package that cannot work on a cluster.
func (a *App) ReadNamedModule(ctx context.Context, flag, text string) (workload.Module, error) {
	m, refusal, err := a.readNamed(ctx, flag, text)
	return m, cmp.Or(err, refusal)
}

// readNamed is like ReadNamedModule, but leaves the refusal to the caller.
func (a *App) readNamed(ctx context.Context, flag, text string) (m workload.Module, refusal, err error) {
	name, path := SplitModule(text)
	file, err := a.readAnyModule(ctx, path)
	if err != nil {
		return m, nil, fmt.Errorf("%s: %w", flag, err)
	}
	if m, err = ParseModule(name, file); err != nil {
		return m, nil, fmt.Errorf("%s %s cannot be installed as %s: %w", flag, path, name, err)
	}

	if file.Source != nil {
		a.sources[m.Hash] = file.Source
	}
	if file.HasPair {
		a.paired = append(a.paired, m.Hash)
	}
	if file.NotForClusters != nil {
		refusal = fmt.Errorf("%s: %w", flag, file.NotForClusters)
	}
	return m, refusal, nil
}

// caller returns the principal of Spec.Caller, or nil if there is none.
func (a *App) caller() (principal []byte, err error) {
	if a.Spec.Caller == "" {
		return nil, nil
	}
	if principal, err = fsm.ParseCaller(a.Spec.Caller); err != nil {
		return nil, fmt.Errorf("--caller: %w", err)
	}
	return principal, nil
}

// describe sets the limits, the Candid interface and the properties of each of a.Modules.
func (a *App) describe() error {
	limits := fsm.ExpandUnits(strings.Join(a.Spec.Limits, " "))
	if err := fsm.CheckCanisterLimits(limits); len(a.Spec.Limits) > 0 && err != nil {
		return fmt.Errorf("--limits: %w", err)
	}
	files, err := appproperty.ByModule(a.Spec.Interfaces, namesOf(a.Modules))
	if err != nil {
		return fmt.Errorf("--did: %w", err)
	}

	for i := range a.Modules {
		m := &a.Modules[i]
		if limits != "" {
			m.Limits = limits
		}
		if file := files[m.Name]; file != "" {
			d, err := workload.ReadInterface(a.Read, file)
			if err != nil {
				return err
			}
			m.Describe(d)
		}
		if a.Spec.NoProperties {
			m.Properties = appproperty.Set{}
		}
	}
	return nil
}

// warnOfUnknownCommands names the methods that will get random bytes, although they decode commands.
func (a *App) warnOfUnknownCommands() {
	for _, m := range a.Modules {
		methods := command.Of(m.Wasm, m.Interface)
		for _, name := range slices.Sorted(maps.Keys(methods)) {
			if advice := methods[name].Advice(m.Name + "." + cmp.Or(m.GoMethods[name], name)); advice != "" && !a.Spec.HasMessages() {
				a.Warn(advice)
			}
		}
	}
}

// warnOfSnapshotPairs names the methods that clients can call, but that generated calls leave out.
func (a *App) warnOfSnapshotPairs() {
	for _, m := range a.Modules {
		var names []string
		for _, export := range m.SnapshotPair {
			names = append(names, m.Name+"."+cmp.Or(m.GoMethods[export], export))
		}
		if len(names) > 0 && !a.Spec.HasMessages() && !IsFSM(m) {
			a.Warn("the clients do not call " + strings.Join(names, " or ") + ": see cluster fuzz --fail-on snapshots")
		}
	}
}

// giveArguments gives those of modules that are the user's their install arguments, and the environment variables that
// hold the canisters' principals. principals maps every canister's name to its principal.
func (a *App) giveArguments(modules []workload.Module, principals map[string]string) error {
	own := namesOf(a.Modules)
	texts, err := appproperty.Inits(unnamedInits(a.Spec.Inits, a.Modules), own, principals)
	if err != nil {
		return fmt.Errorf("--init: %w", err)
	}
	for i := range modules {
		m := &modules[i]
		if slices.Contains(own, m.Name) {
			m.Variables = appproperty.Variables(principals)
		}
		if text, given := texts[m.Name]; given {
			err = setInit(m, text)
		}
		if err != nil && len(own) > 1 {
			return fmt.Errorf("--init of %s: %w", m.Name, err)
		} else if err != nil {
			return fmt.Errorf("--init: %w", err)
		}
	}
	return nil
}
