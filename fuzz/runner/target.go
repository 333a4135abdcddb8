package runner

import (
	"errors"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/defect"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gotrap"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Target is an application that is ready to be searched or replayed.
type Target struct {
	// Codec reads and writes the application's sequences.
	*sequence.Codec
	Config Config
	Apps   []*App
	// Users are the simulated users: their principals, and their names in saved sequences.
	Users []sequence.User
	// Centers is the number of cost centers (see budget).
	Centers int
	created createdModules
	// skippedUpgrades names the canisters whose old releases WithoutOldReleases has left out.
	skippedUpgrades []string
}

// App is one canister of the application, with the versions of its module.
type App struct {
	*Canister
	// First is the version of the module in the initial state.
	First *Release
	// Last is the version after an upgrade. It is First, unless Canister.Old is a different module.
	Last *Release
	// taskCenter is the cost center (see budget) of the canister's timer and heartbeat.
	taskCenter int
	// upgradeCenter is the cost center of the canister's upgrades.
	upgradeCenter int

	// FSM is nil unless the module under test is a raft.FSM.
	FSM *metadata.FSM
	// twinsByDefault is set for a raft.FSM that can have twins.
	twinsByDefault bool
	// checksSnapshotPair is set for an ordinary package whose own Snapshot and Restore a search can judge.
	checksSnapshotPair bool
	// Accepted has the directives //lockstep:accept of a Go package, and is nil for any other program.
	Accepted *accept.Set
	// ownPackages has the import paths of the machine's own packages.
	ownPackages gotrap.Packages
	// serverFields lists the fields of a raft.FSM that its server can set, and that a guessed constructor may leave
	// nil.
	serverFields []metadata.ServerField
	// names holds the names that the methods and properties have in the source.
	names metadata.Names
	// givenEntries holds the arguments of a raft.FSM's given entries (given.go). The copies of an App share it.
	givenEntries map[string]bool
	// savedArgs has the arguments of the other calls that AddGiven has seen.
	savedArgs map[string]bool
	// BrokenGetters has the queries that DropBrokenGetters has dropped.
	BrokenGetters []string
}

// Release is one version of a canister's module.
type Release struct {
	Module *workload.Module
	// Methods lists the methods and the kinds of command that the simulated users call.
	Methods []*Method
	// ByName holds all methods, properties and kinds of command, by Method.Name.
	ByName     map[string]*Method
	invariants []*Method
	atRest     []*Method
	// ignored lists the methods that are named like properties but are none, with the reasons.
	ignored []appproperty.Ignored
	// uncallable lists the methods whose argument types have no value.
	uncallable []string
	// Commands describes what a Go package's methods decode from bytes.
	Commands command.Methods
	// Hints describe the values that a Go package takes.
	Hints hints.Hints
	// rules decides which traps are defects (defects.go). It is nil unless the module is an ordinary Go package.
	rules *defect.Rules
	// repliesInJSON is set if one of its methods returns a JSON value.
	repliesInJSON bool
}

// Method is an exported method, or a kind of command that one decodes (see command.go).
type Method struct {
	value.Signature
	// Name is the name in a step. For a kind of command, it is the method and the kind, such as "apply set".
	Name string
	// Export is the name of the method in the module.
	Export string
	Query  bool
	// Invalid is set for a method that has kinds. Valid commands go to those, so its own arguments are invalid bytes.
	Invalid bool
	// goPackage is set if the module is a Go package.
	goPackage bool
	// recorded is set if Args holds recorded entries.
	recorded bool
	// kinds lists the kinds of command that the method decodes.
	kinds []*Method
	// form encodes the arguments of a kind of command. It is nil for an exported method.
	form *command.Form
	// dispatch is nil except for the Apply of a raft.FSM under test, and for its kinds.
	dispatch *dispatch
	// withheld is set for a getter that is broken or doubtful (getters.go).
	withheld bool
	// JSON is nil unless a call in JSON can differ from one in Candid.
	JSON *clientjson.Method
	// Weight is the relative frequency with which the method is called. It comes from Config.Calls, as do the
	// prescribed arguments.
	Weight int
	// Center is the method's cost center (see budget).
	Center int
}

func (m *Method) String() string { return m.Canister + "." + m.Export }

// NewTarget validates cfg and returns its Target. It does not compile the modules.
func NewTarget(cfg Config) (*Target, error) {
	if len(cfg.Canisters) == 0 {
		return nil, errors.New("there is no canister to search")
	}

	t := &Target{Config: cfg, Users: sequence.NewUsers(cfg.Owner)}
	var signatures []sequence.Signatures
	for i := range cfg.Canisters {
		a := &App{Canister: &cfg.Canisters[i], taskCenter: t.newCenter(), upgradeCenter: t.newCenter()}
		if t.App(a.Name) != nil {
			return nil, wording.Errorf("two modules are given for canister %s", a.Name)
		}
		a.FSM = gostate.FSMOf(a.Wasm)
		a.twinsByDefault = cfg.hasTwinsByDefault(a.Canister)
		a.checksSnapshotPair = cfg.checksSnapshotPair(a.Canister)

		a.Last = t.newRelease(a.Name, &a.Module)
		if a.First = a.Last; a.Old != nil && a.Old.Hash != a.Hash {
			a.First = t.newRelease(a.Name, a.Old)
			// Check properties only in the version under test, not in the older one.
			a.First.invariants, a.First.atRest = nil, nil
		}

		if a.FSM != nil {
			t.addFSM(a)
		} else if rules := a.Last.rules; rules != nil {
			a.Accepted = rules.Accepted
			a.names = rules.Names
		}

		t.Apps = append(t.Apps, a)
		signatures = append(signatures, sequence.Signatures{
			Name: a.Name, Principal: a.principal(), First: a.First.Module, Last: a.Last.Module, IsFSM: a.FSM != nil,
		})
	}

	t.Codec = sequence.NewCodec(signatures, t.Users)
	t.created.firstCenter, t.Centers = t.Centers, t.Centers+createdCenters

	active := func(a *App) bool { return len(a.Last.Methods)+len(a.First.Methods) > 0 || a.Ticks }
	if !slices.ContainsFunc(t.Apps, active) {
		return nil, errors.New("the modules export no method to call, no timer and no heartbeat")
	}
	return t, nil
}

func (t *Target) newCenter() int {
	t.Centers++
	return t.Centers - 1
}

// App returns the configured canister with the given name, or nil.
func (t *Target) App(name string) *App {
	for _, a := range t.Apps {
		if a.Name == name {
			return a
		}
	}
	return nil
}

// Owner returns the principal that installs the canisters.
func (t *Target) Owner() []byte {
	i := slices.IndexFunc(t.Users, func(u sequence.User) bool { return u.Name == sequence.OwnerName })
	return t.Users[i].Principal
}

func (t *Target) newRelease(name string, m *workload.Module) *Release {
	return t.releaseWithCenters(name, m, func(string) int { return t.newCenter() })
}

// releaseWithCenters returns the release of m in the named canister. center returns the cost center of a method.
func (t *Target) releaseWithCenters(name string, m *workload.Module, center func(export string) int) *Release {
	set := m.Properties
	r := &Release{Module: m, ByName: map[string]*Method{}, ignored: set.Ignored}
	doubtful := gostate.DoubtfulGetters(m.Wasm)
	for _, export := range slices.Concat(m.Updates, m.AllQueries(), set.Invariants, set.AtRest) {
		if r.ByName[export] != nil {
			continue
		}
		f := &Method{Name: export, Export: export, Query: !slices.Contains(m.Updates, export), Center: center(export)}
		f.Canister = name
		if m.Interface != nil && m.Interface.Methods[export] != nil {
			f.Described, f.Types = true, append([]*candid.Type{}, m.Interface.Methods[export].Args...)
			f.Header = candid.Header(f.Types)
		}
		f.withheld = slices.Contains(doubtful, export)
		r.ByName[export] = f

		// Users call only the methods that reach the default case. Snapshot, Restore and the methods that expect Go
		// values are called only if Config.Calls names them.
		switch {
		case slices.Contains(set.Invariants, export):
			r.invariants = append(r.invariants, f)
		case slices.Contains(set.AtRest, export):
			r.atRest = append(r.atRest, f)
		case len(t.Config.Calls) == 0 && slices.Contains(m.SnapshotPair, export):
		case len(t.Config.Calls) == 0 && slices.Contains(m.NeedGoValues, export):
		case export == metadata.SkipExport && gostate.FSMOf(m.Wasm) != nil: // only Raft leaves gaps in a log
		case !t.applyCallConfig(f):
		case len(f.Args) == 0 && !value.HaveValues(f.Types):
			r.uncallable = append(r.uncallable, export)
		default:
			r.Methods = append(r.Methods, f)
		}
	}
	r.addCommands(center)

	if m.IsGoPackage() {
		sections := gostate.CustomSections(m.Wasm)
		r.Hints = hints.InSections(sections, m.Interface)
		r.rules = defect.RulesOf(m.Wasm)
		r.addJSON(sections[clientjson.Section])
		for _, f := range r.ByName {
			f.goPackage = true
		}
	}
	return r
}

// applyCallConfig reports whether the simulated users may call the method f, and sets its weight and arguments from
// Config.Calls. If that list is empty, they may call every method except those that toolchains export for themselves.
func (t *Target) applyCallConfig(f *Method) bool {
	if len(t.Config.Calls) == 0 {
		f.Weight = 1
		return !isToolchainExport(f.Name)
	}
	generated := false
	for _, c := range t.Config.Calls {
		if c.Canister == f.Canister && c.Method == f.Name {
			f.Weight, f.Args, generated = f.Weight+c.Weight, append(f.Args, c.Arg), generated || c.Arg == nil
		}
	}
	if generated {
		f.Args = nil
	}
	return f.Weight > 0
}

// isToolchainExport reports whether a method has a name under which toolchains export methods for their own use.
func isToolchainExport(name string) bool {
	return strings.HasPrefix(name, "__") || strings.IndexAny(name, "<@") == 0
}

// Release returns the configured version of a's module that matches running. It returns nil if none does, as when the
// application itself has installed another module.
func (a *App) Release(running *canister.Module) *Release {
	switch running.Program.Hash {
	case a.Last.Module.Hash:
		return a.Last
	case a.First.Module.Hash:
		return a.First
	}
	return nil
}

func (r *Release) properties() []*Method { return slices.Concat(r.invariants, r.atRest) }

// ShouldUpgrade reports whether the search should upgrade a canister. If some canister has properties, mocks are
// skipped: a mock is a canister with no properties, no configured upgrade and no way to keep its state. A canister
// whose upgrade argument is unknown is skipped too. The upgrade from an older version is made even if the fault
// "upgrades" is off.
func (t *Target) ShouldUpgrade(a *App, c *fsm.ExploredCanister) bool {
	p, judged := c.Module.Program, func(a *App) bool { return len(a.Last.invariants)+len(a.Last.atRest) > 0 }
	if t.SkipsUpgrades(a) && (a.First == a.Last || a.Release(c.Module) != a.First) || a.lacksUpgradeArg() {
		return false
	}

	return judged(a) || !slices.ContainsFunc(t.Apps, judged) || a.First != a.Last || a.UpgradeArg != nil ||
		p.KeepMemory || p.Has(program.PreUpgradeExport) || p.Has(program.PostUpgradeExport) || c.StableBytes > 0
}

// lacksUpgradeArg reports whether the canister cannot be upgraded for lack of an argument: it was restored, its module
// takes an install argument, and no UpgradeArg is given.
func (a *App) lacksUpgradeArg() bool {
	return a.Restored && a.UpgradeArg == nil && a.Interface != nil && len(a.Interface.Init) > 0
}

func (a *App) principal() string { return canister.PrincipalText(canister.Principal(uint64(a.ID))) }
