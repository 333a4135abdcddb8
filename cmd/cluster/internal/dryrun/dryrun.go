package dryrun

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/node/preflight"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// listedChanges bounds the changes of a report, apart from the first of each field. Those that the program has declared
// have as many again.
const listedChanges = 200

// Config describes a rehearsal.
type Config struct {
	// Checkpoint has the state.
	Checkpoint *snapshot.Checkpoint
	// Module is the new version. Its name is that of the canister, or the canister's principal.
	Module *workload.Module
	// Upgrade has the argument, the caller and the options. The invariants of a guard are those of Module.
	Upgrade fsm.Message
	// Accepted has the risks that the user accepts, and Memory the replicas' figures for this program.
	Accepted []preflight.Risk
	Memory   []preflight.Memory
	// FailOnAnswers makes a changed answer, or a new panic of a query, the verdict Breaks.
	FailOnAnswers bool
	// Now is the time of the upgrade. The state's own time counts if it is later.
	Now time.Time
	// Cache is the folder of compiled modules, or "".
	Cache string
	// Familiar is as in gostate.Options.
	Familiar bool
}

// rehearsal is a running Run.
type rehearsal struct {
	Config
	// machine has the state before any step of explorer.
	machine  *fsm.Machine
	explorer *fsm.Explorer
	report   *Report

	// old is the program before the upgrade, and next the program after it.
	old, next version
	// fresh is the state after a new installation of the new version, or nil.
	fresh *fsm.SavedState
	// client is nil if the queries are asked in Candid.
	client *jsonClient
	// formerNames and currentNames are the results of renamesOf.
	formerNames, currentNames map[string][]string
	// rows is a sample of the old state, for arguments.
	rows []gostate.Record
	// livePages is the number of pages after the last collection.
	livePages uint64
}

// Run rehearses an upgrade. An error means that it could not.
func Run(c Config) (report *Report, err error) {
	var printed output
	err = withMachine(c.Cache, printed.log, func(machine *fsm.Machine) error {
		if err := machine.RestoreCheckpoint(c.Checkpoint); err != nil {
			return fmt.Errorf("restore the copy: %w", err)
		}

		r := newRehearsal(c, machine)
		report = r.report
		report.Round = c.Checkpoint.Round
		return r.run()
	})
	if err != nil {
		return nil, err
	}
	printed.addTo(report)
	return report, nil
}

// withMachine calls use with an empty state machine. log, unless it is nil, gets the programs' output.
func withMachine(cache string, log func(fsm.CanisterID, string), use func(*fsm.Machine) error) (err error) {
	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: cache, OptLevel: canister.OptBaseline})
	if err != nil {
		return err
	}
	defer engine.Close()

	machine, err := fsm.New(fsm.Config{Engine: engine, StatesKept: -1, CanisterLog: log})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, machine.Close()) }()
	return use(machine)
}

func newRehearsal(c Config, machine *fsm.Machine) *rehearsal {
	r := &rehearsal{Config: c, machine: machine, explorer: fsm.NewExplorer(machine)}
	r.report = &Report{Name: c.Module.Name, Changes: []gostate.Change{}, Fields: []gostate.Group{},
		Properties: []Property{}, Queries: []Method{}}
	r.explorer.Wait(max(c.Now.UnixNano()-r.explorer.Time(), 0))
	r.resolveName()
	r.Upgrade.Kind, r.Upgrade.Canister, r.Upgrade.Module = fsm.KindUpgrade, r.report.Name, r.Module.Wasm
	return r
}

func (r *rehearsal) run() error {
	defer func() { r.report.Verdict = r.report.decide(r.FailOnAnswers) }()

	// A round checks this before it plans a message, and an Explorer has no rounds.
	if size, limit := uint64(len(r.Upgrade.Arg)), r.machine.Limits().ArgBytes; size > limit {
		r.report.Refusal = fmt.Sprintf("%s: the argument has %d bytes, and the limit ArgBytes is %d", fsm.StatusRefused,
			size, limit)
		return nil
	}
	if err := r.checkRisks(); err != nil {
		return err
	}

	r.old = r.currentVersion()
	oldModule := r.canister().Module
	result, err := r.firstUpgrade()
	if err != nil {
		return err
	}
	r.report.Fuel, r.report.MaxFuel = result.Fuel, r.canister().InstallFuel
	if !succeeded(result) {
		r.report.Refusal = fmt.Sprintf("%s: %s", result.Status, result.Text)
		return nil
	}
	r.next = r.currentVersion()
	r.formerNames, r.currentNames = renamesOf(r.canister().Module.Program)
	r.client = newJSONClient(oldModule.Program, r.canister().Module.Program)

	if err := r.compareFields(); err != nil {
		return err
	}
	if err := r.compareProperties(r.old.saved); err != nil {
		return err
	}
	if r.old.state == nil || r.next.state == nil {
		r.report.NotAsked = "the state cannot be read"
		return nil
	}
	if err := r.compareWithNew(); err != nil {
		return err
	}
	return r.compareBehavior()
}

// checkRisks makes the checks that the leader makes before it proposes an upgrade, and adds the same guard.
func (r *rehearsal) checkRisks() error {
	view, err := r.machine.View(context.Background(), fsm.NewestRound)
	if err != nil {
		return err
	}
	checked, err := preflight.Check(context.Background(), view, &r.Upgrade, r.Accepted)
	if err := errors.Join(err, view.Release()); err != nil {
		return err
	}

	checked.Add(preflight.CheckMemory(r.Memory, preflight.IsGuarded(&r.Upgrade)), r.Accepted)
	r.report.Risks, r.report.Warnings = checked.Findings, checked.Warnings
	return nil
}

// upgrade upgrades the current state. The seed determines the new version's random numbers and the order of its maps.
func (r *rehearsal) upgrade(seed uint64, extra *fsm.MessageExtra) (fsm.Result, error) {
	upgrade := r.Upgrade
	upgrade.Extra = extra
	step, err := r.explorer.Send(upgrade, fsm.Steering{Seed: seed})
	return step.Result, err
}

func succeeded(r fsm.Result) bool {
	return r.Status == fsm.StatusReplied || r.Status == fsm.StatusNoReply
}

// start starts the canister, which the user may have stopped for the upgrade. A running one stays as it is.
func (r *rehearsal) start() error {
	start := fsm.Message{Kind: fsm.KindStart, Canister: r.report.Name, Caller: r.Upgrade.Caller}
	_, err := r.explorer.Send(start, fsm.Steering{})
	return err
}

// enter makes s the current state, with the canister running.
func (r *rehearsal) enter(s fsm.SavedState) error {
	if err := r.explorer.Restore(s); err != nil {
		return err
	}
	return r.start()
}

// resolveName replaces a principal by its canister's name. A name takes precedence, as it does on the replicas.
func (r *rehearsal) resolveName() {
	if r.canister().Name != "" {
		return
	}
	for _, c := range r.explorer.Canisters(nil) {
		if canister.PrincipalText(canister.Principal(uint64(c.ID))) == r.report.Name {
			r.report.Name = c.Name
		}
	}
}

// canister describes the canister in the current state. The result is zero if there is none.
func (r *rehearsal) canister() fsm.ExploredCanister {
	for _, c := range r.explorer.Canisters(nil) {
		if c.Name == r.report.Name {
			return c
		}
	}
	return fsm.ExploredCanister{}
}

// memory returns the canister's current memory, or nil if it has no module.
func (r *rehearsal) memory() *statesource.Canister {
	return statesource.Named(statesource.FromExplorer(r.explorer), r.report.Name)
}

func (r *rehearsal) compareFields() error {
	for i, v := range []*version{&r.old, &r.next} {
		err := v.open()
		if errors.Is(err, gostate.ErrNotGo) || errors.Is(err, gostate.ErrUnknownLayout) {
			version := [...]string{"old", "new"}[i]
			r.report.NotCompared = []string{fmt.Sprintf("the state of the %s version: %v", version, err)}
			return nil
		}
		if err != nil {
			return err
		}
	}

	options := gostate.Options{Values: listedChanges, Familiar: r.Familiar, ByField: true}
	changes, err := gostate.CompareUpgrade(r.old.state, r.next.state, options)
	r.report.Changes, r.report.More = changes.List, changes.More+changes.MoreDeclared
	r.report.Fields = changes.Groups()
	r.report.NotCompared = changes.NotCompared()
	return err
}

// compareProperties judges the new version's properties in the current state, and then in the one before the upgrade.
func (r *rehearsal) compareProperties(before fsm.SavedState) error {
	names := slices.Concat(r.Module.Properties.Invariants, r.Module.Properties.AtRest)
	after, err := r.ask(names)
	if err != nil {
		return err
	}
	if err := r.explorer.Restore(before); err != nil {
		return err
	}
	earlier, err := r.ask(names)
	if err != nil {
		return err
	}

	inSource := goterms.Of(*r.Module)[r.Module.Name]
	for i, name := range names {
		verdict, reason := appproperty.Judge(after[i])
		p := Property{Name: inSource.Method(name), After: verdict.String(), Reason: reason,
			isGuarded: r.report.Guard != "" && i < len(r.Module.Properties.Invariants)}
		if _, exported := r.canister().Module.Program.Method(name); exported != "" {
			old, _ := appproperty.Judge(earlier[i])
			p.Before = old.String()
		}
		if verdict == appproperty.Unknown {
			r.report.NotCompared = append(r.report.NotCompared, p.Name+" "+reason)
		}
		r.report.Properties = append(r.report.Properties, p)
	}
	return nil
}

// ask queries properties.
func (r *rehearsal) ask(names []string) (results []fsm.Result, err error) {
	if err := r.start(); err != nil {
		return nil, err
	}

	name, caller := r.report.Name, r.Upgrade.Caller
	for _, method := range names {
		q := fsm.Query{Canister: name, Method: method, Arg: []byte(appproperty.Arg), Caller: caller}
		result, err := r.explorer.Query(q, 0)
		if err != nil {
			return nil, err
		}
		results = append(results, result)
	}
	return results, nil
}
