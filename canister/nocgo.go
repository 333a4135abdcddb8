//go:build !cgo

package canister

import (
	"errors"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/memstore"
)

// errNoEngine is returned by everything that would run a module in a build without cgo.
var errNoEngine = errors.New("this program was built without cgo and has no engine that runs canisters: build it with CGO_ENABLED=1 and a C compiler")

// EngineVersion returns "": there is no engine without cgo.
func EngineVersion() string { return "" }

// EngineCompatibility returns "": there is no engine without cgo.
func EngineCompatibility() string { return "" }

// Engine is a placeholder: the real engine needs cgo.
type Engine struct{}

// NewEngine returns an error: it needs cgo.
func NewEngine(EngineConfig) (*Engine, error) { return nil, errNoEngine }

// Compile returns a host error: it needs cgo.
func (*Engine) Compile(*Program) (*Module, error) { return nil, errNoEngine }

// Validate returns an error: it needs cgo.
func (*Engine) Validate(*Program) error { return errNoEngine }

// Optimize does nothing.
func (*Engine) Optimize(*Module) {}

// Compiled returns 0.
func (*Engine) Compiled() uint64 { return 0 }

// CacheMisses returns 0.
func (*Engine) CacheMisses() uint64 { return 0 }

// Close does nothing.
func (*Engine) Close() {}

// ParseWAT returns an error: it needs cgo.
func ParseWAT([]byte) ([]byte, error) { return nil, errNoEngine }

// Module is a compiled program. None can be created without cgo.
type Module struct {
	Program *Program
	Probes  *program.Probes
}

// IsHot returns false.
func (*Module) IsHot() bool { return false }

// Canister is a running program. None can be created without cgo.
type Canister struct{}

// Install returns an error: it needs cgo.
func Install(Config, *Module, Env, []byte) (*Canister, Outcome, error) {
	return nil, Outcome{}, errNoEngine
}

// Upgrade returns an error: it needs cgo.
func Upgrade(Config, *Canister, *Module, Env, []byte, UpgradeOptions) (*Canister, Outcome, error) {
	return nil, Outcome{}, errNoEngine
}

// Restore returns an error: it needs cgo.
func Restore(Config, *Module, State) (*Canister, error) { return nil, errNoEngine }

func (*Canister) Module() *Module                              { return nil }
func (*Canister) State() State                                 { return State{} }
func (*Canister) Execute(Env, Input) (Outcome, error)          { return Outcome{}, errNoEngine }
func (*Canister) Together(run func() error) error              { return run() }
func (*Canister) Query(Env, State, Message) (Outcome, error)   { return Outcome{}, errNoEngine }
func (*Canister) Inspect(Env, State, Message) (Outcome, error) { return Outcome{}, errNoEngine }
func (*Canister) Close() error                                 { return nil }
func (*Canister) CompositeQuery(Env, State, Message, func(Call) (Outcome, error)) (Outcome, error) {
	return Outcome{}, errNoEngine
}

func (*Canister) Keep(Kept)                               {}
func (*Canister) Reset(State) error                       { return errNoEngine }
func (*Canister) QueryLive(Env, Message) (Outcome, error) { return Outcome{}, errNoEngine }

// Burst is a transaction of many calls. None can be created without cgo.
type Burst struct{}

func (*Canister) BeginBurst(string) (*Burst, error)      { return nil, errNoEngine }
func (*Burst) Call(Env, uint64, []byte) (Outcome, error) { return Outcome{}, errNoEngine }
func (*Burst) End(Observer) error                        { return errNoEngine }

func (*Canister) Audit(memstore.PageIndex, memstore.PageCount) error { return errNoEngine }

func (*Canister) CopyTo(*memstore.Store, State) (*Canister, error) { return nil, errNoEngine }
