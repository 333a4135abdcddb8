package fuzzer

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/appproperty"
)

// Target is an application that is ready to be searched or replayed.
type Target struct {
	// Codec reads and writes the application's sequences.
	*Codec
	cfg  Config
	apps []*app
	// users are the simulated users: their principals, and their names in saved sequences.
	users []principal
	// centers is the number of cost centers (see budget).
	centers int
	created createdModules
}

// app is one canister of the application, with the versions of its module.
type app struct {
	*Canister
	// first is the version of the module in the initial state, and last the version after an upgrade. They are the same
	// unless Canister.Old is a different module.
	first, last *release
	// tasks is the cost center (see budget) of the canister's timer and heartbeat, and upgrades that of its upgrades.
	tasks, upgrades int
}

// release is one version of a canister's module.
type release struct {
	module     *workload.Module
	methods    []*method // the methods that users call
	byName     map[string]*method
	invariants []*method
	atRest     []*method
	ignored    []appproperty.Ignored
	uncallable []string // the methods whose argument types have no value
}

// method is an exported method.
type method struct {
	signature
	name  string
	query bool
	// weight is the relative frequency with which the method is called. It comes from Config.Calls, as do the
	// prescribed arguments.
	weight int
	center int
}

func (m *method) String() string { return m.canister + "." + m.name }

// NewTarget validates cfg and returns its Target. It does not compile the modules.
func NewTarget(cfg Config) (*Target, error) {
	if len(cfg.Canisters) == 0 {
		return nil, errors.New("there is no canister to search")
	}
	t := &Target{cfg: cfg, users: users(cfg.Owner)}
	var signatures []Signatures
	for i := range cfg.Canisters {
		a := &app{Canister: &cfg.Canisters[i], tasks: t.newCenter(), upgrades: t.newCenter()}
		if t.app(a.Name) != nil {
			return nil, fmt.Errorf("two modules are given for canister %s", a.Name)
		}
		a.last = t.newRelease(a.Name, &a.Module)
		if a.first = a.last; a.Old != nil && a.Old.Hash != a.Hash {
			a.first = t.newRelease(a.Name, a.Old)
			// Check properties only in the version under test, not in the older one.
			a.first.invariants, a.first.atRest = nil, nil
		}
		t.apps = append(t.apps, a)
		signatures = append(signatures,
			Signatures{Name: a.Name, Principal: a.principal(), First: a.first.module, Last: a.last.module})
	}
	t.Codec = NewCodec(signatures, t.users)
	t.created.firstCenter, t.centers = t.centers, t.centers+createdCenters
	active := func(a *app) bool { return len(a.last.methods)+len(a.first.methods) > 0 || a.Ticks }
	if !slices.ContainsFunc(t.apps, active) {
		return nil, errors.New("the modules export no method to call, no timer and no heartbeat")
	}
	return t, nil
}

func (t *Target) newCenter() int {
	t.centers++
	return t.centers - 1
}

func (t *Target) app(name string) *app {
	for _, a := range t.apps {
		if a.Name == name {
			return a
		}
	}
	return nil
}

func (t *Target) owner() []byte {
	return t.users[slices.IndexFunc(t.users, func(u principal) bool { return u.name == userOwner })].bytes
}

func (t *Target) newRelease(name string, m *workload.Module) *release {
	return t.releaseWithCenters(name, m, func(string) int { return t.newCenter() })
}

// releaseWithCenters returns the release of m in the named canister. center returns the cost center of a method.
func (t *Target) releaseWithCenters(name string, m *workload.Module, center func(export string) int) *release {
	set := m.Properties
	r := &release{module: m, byName: map[string]*method{}, ignored: set.Ignored}
	for _, export := range slices.Concat(m.Updates, m.AllQueries(), set.Invariants, set.AtRest) {
		if r.byName[export] != nil {
			continue
		}
		f := &method{name: export, query: !slices.Contains(m.Updates, export), center: center(export)}
		f.canister = name
		if m.Interface != nil && m.Interface.Methods[export] != nil {
			f.described, f.types = true, append([]*candid.Type{}, m.Interface.Methods[export].Args...)
			f.header = candid.Header(f.types)
		}
		r.byName[export] = f
		switch {
		case slices.Contains(set.Invariants, export):
			r.invariants = append(r.invariants, f)
		case slices.Contains(set.AtRest, export):
			r.atRest = append(r.atRest, f)
		case !t.narrow(f):
		case len(f.args) == 0 && !haveValues(f.types):
			r.uncallable = append(r.uncallable, export)
		default:
			r.methods = append(r.methods, f)
		}
	}
	return r
}

// narrow reports whether the simulated users may call the method f, and sets its weight and arguments from
// Config.Calls. If that list is empty, they may call every method except those that toolchains export for themselves.
func (t *Target) narrow(f *method) bool {
	if len(t.cfg.Calls) == 0 {
		f.weight = 1
		return !isToolchains(f.name)
	}
	generated := false
	for _, c := range t.cfg.Calls {
		if c.Canister == f.canister && c.Method == f.name {
			f.weight, f.args, generated = f.weight+c.Weight, append(f.args, c.Arg), generated || c.Arg == nil
		}
	}
	if generated {
		f.args = nil
	}
	return f.weight > 0
}

// isToolchains reports whether a method has a name under which toolchains export methods for their own use.
func isToolchains(name string) bool {
	return strings.HasPrefix(name, "__") || strings.IndexAny(name, "<@") == 0
}

// release returns the configured version of a's module that matches running. It returns nil if none does, as when the
// application itself has installed another module.
func (a *app) release(running *canister.Module) *release {
	switch running.Program.Hash {
	case a.last.module.Hash:
		return a.last
	case a.first.module.Hash:
		return a.first
	}
	return nil
}

func (r *release) properties() []*method { return slices.Concat(r.invariants, r.atRest) }

// upgraded reports whether the search should upgrade a canister. If some canister has properties, mocks are skipped:
// a mock is a canister with no properties, no configured upgrade and no way to keep its state. A canister whose
// upgrade argument is unknown is skipped too. The upgrade from an older version is made even if the fault "upgrades"
// is off.
func (t *Target) upgraded(a *app, c *fsm.ExploredCanister) bool {
	p, judged := c.Module.Program, func(a *app) bool { return len(a.last.invariants)+len(a.last.atRest) > 0 }
	if t.cfg.Off.Has(FaultUpgrades) && (a.first == a.last || a.release(c.Module) != a.first) || a.lacksUpgradeArg() {
		return false
	}
	return judged(a) || !slices.ContainsFunc(t.apps, judged) || a.first != a.last || a.UpgradeArg != nil ||
		p.KeepMemory || p.Has(program.PreUpgradeExport) || p.Has(program.PostUpgradeExport) || c.StableBytes > 0
}

// lacksUpgradeArg reports whether the canister cannot be upgraded for lack of an argument: it was restored, its module
// takes an install argument, and no UpgradeArg is given.
func (a *app) lacksUpgradeArg() bool {
	return a.Restored && a.UpgradeArg == nil && a.Interface != nil && len(a.Interface.Init) > 0
}

func (a *app) principal() string { return canister.PrincipalText(canister.Principal(uint64(a.ID))) }
