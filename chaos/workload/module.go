package workload

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node/preflight"
	"github.com/lockstep-raft/lockstep/testdata"
)

// Module is a validated Wasm module, with the settings for installing it as a canister.
type Module struct {
	// Name is the canister's name.
	Name string
	// Wasm is the module's binary, and Hash is the hash that identifies it.
	Wasm []byte
	Hash canister.ModuleHash
	// Updates and Queries are the methods that it exports.
	Updates, Queries []string
	composites       []string                      // its composite queries
	goPackage        bool                          // it was built from a Go package
	raftFSM          bool                          // that package is a raft.FSM
	goInterface      string                        // the text of Interface, if that is a Go package's own
	commands         command.Methods               // what a Go package's methods decode; only generating calls needs them
	hints            hints.Hints                   // likewise
	jsonMethods      map[string]*clientjson.Method // likewise
	checker          *argChecker                   // likewise; nil if the module cannot be asked about values
	// Ticks is set if the module exports a timer or a heartbeat handler, which can create rounds without any client
	// message.
	Ticks bool `json:"-"`
	// Warning describes a likely mistake in a valid module, or is "".
	Warning string
	// LeftOut has the methods of a Go package that the module does not offer, since no message can carry their types.
	LeftOut []string `json:",omitempty"`
	// SnapshotPair has the methods by which a Go package saves and restores its state. Generated calls leave them out,
	// since Restore may trust its bytes. For a raft.FSM it has other methods that they leave out: the one that skips
	// indexes, and getters that may write or that fail from the start.
	SnapshotPair []string `json:",omitempty"`
	// NeedGoValues has the methods of a Go package that expect its own types in an interface. JSON cannot make those,
	// so generated calls leave them out too.
	NeedGoValues []string `json:",omitempty"`
	// GoMethods maps the methods of a Go package, other than its properties, to their names in the source.
	GoMethods map[string]string `json:",omitempty"`
	// Interface is the module's Candid description, or nil. Arg is the default installation argument: generated Candid
	// values of the types that the interface requires, or else empty.
	Interface *candid.Description `json:"-"`
	Arg       []byte
	// Variables are the environment variables that it is installed with.
	Variables []fsm.Variable `json:",omitempty"`
	// Caller is the principal that installs the canister, and the default caller of messages to it. nil is the
	// anonymous principal.
	Caller []byte
	// Limits are set after the installation, as the text of a fsm.KindLimits message; "" keeps the defaults.
	Limits string `json:",omitempty"`
	// Properties lists the canister's query methods that state invariants or at-rest properties, which runs check.
	Properties appproperty.Set `json:",omitzero"`
	// KeepsState is set if an upgrade should keep the canister's state: the module is a Go package, has a hook for
	// upgrades, or keeps its memory.
	KeepsState bool `json:"-"`
	// Upgrade, if not nil, lets a plan upgrade the canister.
	Upgrade *Upgrade `json:",omitempty"`
	// Installed reports that the canister is part of the state that the run starts from, so the run does not install it.
	Installed bool `json:",omitempty"`
}

// MaxModuleBytes limits the size of a module file. The state machine has the same limit for the binary.
const MaxModuleBytes = fsm.MaxModuleBytes

// ParseModule validates a module, in binary or text form and optionally gzipped. It rejects an invalid module with the
// same reason as an installation would, but needs no cluster.
func ParseModule(name string, file []byte) (Module, error) {
	if err := fsm.ValidateCanisterName(name); err != nil {
		return Module{}, err
	}
	wasm, err := canister.ReadModule(file, MaxModuleBytes)
	if err != nil {
		return Module{}, err
	}
	return prepareModule(name, wasm, canister.Config{Limits: canister.DefaultLimits(), Rules: fsm.NewestRules}.Prepare)
}

// InstalledModule returns the Module of a canister in a stored state. It validates wasm under the rule set that the
// canister was installed with.
func InstalledModule(c fsm.CanisterContents, wasm []byte) (Module, error) {
	m, err := prepareModule(c.Name, wasm, func(wasm []byte) (*program.Program, error) {
		return preflight.ReadModule(wasm, c.Rules)
	})
	m.Installed = true
	return m, err
}

// InstalledGoPackage returns the Module of a Go package that a running cluster has. It has no binary, and serves only to
// encode arguments in Workload.For.
func InstalledGoPackage(name, did string) (Module, error) {
	d, err := candid.Parse(did)
	return Module{Name: name, Interface: d, Installed: true, goPackage: true, goInterface: did}, err
}

func prepareModule(name string, wasm []byte, prepare func([]byte) (*program.Program, error)) (Module, error) {
	p, err := prepare(wasm)
	if err != nil {
		return Module{}, err
	}
	m := Module{Name: name, Wasm: wasm, Hash: p.Hash, Updates: p.Updates, Queries: p.Queries, composites: p.CompositeQueries}
	m.Ticks = p.Has(program.TimerExport) || p.Has(program.HeartbeatExport)
	_, m.goPackage = p.Metadata(program.GoMetadata)
	_, m.raftFSM = p.Metadata(metadata.FSMMetadata)
	if m.goPackage { // these queries are Lockstep's, and none of the package's
		isOurs := func(query string) bool { return query == metadata.ExamplesExport || query == metadata.InspectExport }
		m.Queries = slices.DeleteFunc(slices.Clone(m.Queries), isOurs)
	}
	m.KeepsState = m.goPackage || p.KeepMemory || p.Has(program.PreUpgradeExport) || p.Has(program.PostUpgradeExport)
	if names, ok := p.Metadata(program.GoMetadata + ":left-out"); ok {
		m.LeftOut = strings.Fields(string(names))
	}
	if names, ok := p.Metadata(metadata.PairMetadata); ok {
		m.SnapshotPair = strings.Fields(string(names))
	}
	if names, ok := p.Metadata(metadata.GoValuesMetadata); ok {
		m.NeedGoValues = strings.Fields(string(names))
	}
	if p.Callable() == 0 {
		m.Warning = fsm.NoMethods
	}
	m.findProperties()
	if d := canister.Interface(p); d != nil {
		m.Describe(d)
		if did, ok := p.Metadata("candid:service"); ok && m.goPackage {
			m.goInterface = string(did)
			section, _ := p.Metadata(command.Metadata)
			m.commands = command.Load(section, d)
			m.hints = hints.InSections(p.Sections, d)
			m.jsonMethods = clientjson.Load(p.Sections[clientjson.Section])
		}
	}
	if m.goPackage && slices.Contains(p.Queries, metadata.InspectExport) {
		m.checker = newArgChecker(wasm)
	}
	m.readGoMethods(p)
	return m, nil
}

// AllQueries returns Queries followed by the composite queries, which cannot be called as updates.
func (m *Module) AllQueries() []string { return slices.Concat(m.Queries, m.composites) }

// IsGoPackage reports whether the module was built from a Go package.
func (m *Module) IsGoPackage() bool { return m.goPackage }

// Describe sets the module's interface and generates an installation argument from it.
func (m *Module) Describe(d *candid.Description) {
	m.Interface, m.Arg = d, generatedInit(d)
	if m.raftFSM { // the parameters of its constructor have defaults
		m.Arg = slices.Clone(noValues)
	}
	m.goInterface = ""
	m.commands = nil
	m.hints = hints.Hints{}
	m.findProperties()
}

func generatedInit(d *candid.Description) []byte { return madeUp(d.Init, rand.New(rand.NewPCG(0, 0))) }

// HasGeneratedArg reports whether Arg is the one that Describe has generated.
func (m *Module) HasGeneratedArg() bool {
	return m.Interface != nil && bytes.Equal(m.Arg, generatedInit(m.Interface))
}

func (m *Module) findProperties() {
	exports := appproperty.Exports{Updates: m.Updates, Queries: m.AllQueries()}
	m.Properties = appproperty.Find(exports, m.Interface)
}

// Installation returns the message that creates the canister, with the older version if it has one.
func (m *Module) Installation() fsm.Message {
	msg := fsm.Message{Kind: fsm.KindInstall, Canister: m.Name, Module: m.Wasm, Arg: m.Arg, Caller: m.Caller}
	if u := m.Upgrade; u != nil && u.From != nil {
		msg.Module, msg.Arg = u.From.Wasm, u.From.Arg
	}
	if len(m.Variables) > 0 {
		msg.Extra = &fsm.MessageExtra{Variables: m.Variables}
	}
	return msg
}

// noValues is the Candid encoding of an empty argument list.
var noValues = []byte("DIDL\x00\x00")

// argument returns the argument for an install, upgrade or reinstall: normally m.Arg. For an upgrade, if m.Arg is
// Candid or a Go package's, it returns the empty Candid argument list instead, since canister_post_upgrade usually takes
// no values.
func (m *Module) argument(change fsm.Kind) []byte {
	if change == fsm.KindUpgrade && (m.goPackage || bytes.HasPrefix(m.Arg, noValues[:4])) {
		return noValues
	}
	return m.Arg
}

// NotInstalled returns an error that explains why the installation failed and what to do about it.
func (m *Module) NotInstalled(status fsm.Status, text string) error {
	reason := wording.Outcome(status.String(), text).Escaped()
	if status == fsm.StatusRefused {
		return wording.Errorf("install canister %s: refused: %s", m.Name, reason)
	}
	arg := "an empty argument"
	if len(m.Arg) > 0 {
		arg = fmt.Sprintf("an argument of %d bytes", len(m.Arg))
	}
	advice := "give the argument that it needs with --init"
	switch {
	case status == fsm.StatusOutOfFuel && m.goPackage:
		advice = "its constructor or the package's initialization does not end, or does too much"
	case status == fsm.StatusOutOfFuel:
		advice = "its start or canister_init does not end, or does too much"
	case m.goPackage && m.Interface != nil && len(m.Interface.Init) == 0:
		advice = "its constructor takes no argument, so look for the cause in it or in the package's initialization"
	case m.goPackage:
		advice = "give the constructor's arguments with --init, as a JSON array"
	}
	return wording.Errorf("install canister %s with %s: %s: %s; %s", m.Name, arg, status, reason, advice)
}

// ModuleName derives a canister name from the path of a module file or Go package: "dir/My Game.wasm" becomes my-game.
func ModuleName(path string) string {
	abs, _ := filepath.Abs(path) // without a working directory, no such folder is found
	if info, err := os.Stat(abs); err == nil && info.IsDir() {
		path = abs + ".wasm" // so that "." has a name, and a dot in the name is kept
	}

	name := strings.TrimSuffix(strings.ToLower(filepath.Base(path)), ".gz")
	name = strings.TrimSuffix(name, filepath.Ext(name)) // .wasm or .wat
	name = strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '-' || r == '_' || r == '.' {
			return r
		}
		return '-'
	}, name)
	return strings.TrimLeft(name, "-_.")
}

// mapInterface describes the built-in maps in Rust and AssemblyScript, whose modules have no Candid section.
const mapInterface = "service : { put : (nat32, nat32) -> (nat32); sum : (nat32, nat32) -> (nat32) query }"

// CompleteModules returns the given modules plus a built-in module for each name that lacks one, sorted by name. The
// management canister needs no module. names need not include the given modules.
func CompleteModules(given []Module, names []string) ([]Module, error) {
	modules := slices.Clone(given)
	for _, name := range names {
		if name == fsm.ManagementCanister || slices.ContainsFunc(modules, func(m Module) bool { return m.Name == name }) {
			continue
		}
		file, path, err := testdata.Canister(name)
		if err != nil {
			return nil, fmt.Errorf("%w: give the module of another one", err)
		}
		m, err := ParseModule(name, file)
		if err != nil {
			return nil, wording.Errorf("canister %s: %w", name, err)
		}
		if name == "faulty" { // its method spin is an endless loop
			m.Limits = "Fuel=20000000"
		}
		if strings.HasPrefix(path, "guest/soak/") {
			d, err := candid.Parse(mapInterface)
			if err != nil {
				return nil, wording.Errorf("canister %s: %w", name, err)
			}
			m.Describe(d)
		}
		modules = append(modules, m)
	}
	slices.SortFunc(modules, func(a, b Module) int { return strings.Compare(a.Name, b.Name) })
	for i := 1; i < len(modules); i++ {
		if modules[i].Name == modules[i-1].Name {
			return nil, wording.Errorf("two modules are given for canister %s", modules[i].Name)
		}
	}
	return modules, nil
}
