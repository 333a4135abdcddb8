package argcheck

import (
	"bytes"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Verdict is a module's answer about an argument.
type Verdict uint8

const (
	// Unknown means that the module could not be installed, or that the query has failed.
	Unknown Verdict = iota
	Accepted
	Refused
)

const (
	name = "app"
	// limits bound a constructor that gets a generated argument, and an unmarshaler that is slow for some texts.
	limits = "InstallFuel=5000000000 Fuel=50000000"
	// maxRemembered bounds the bytes of the questions whose verdicts are kept.
	maxRemembered = 4 << 20
)

var installTime = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// Setup has the inputs of an installation, which may configure the unmarshalers.
type Setup struct {
	Arg       []byte
	Variables []fsm.Variable
}

func (s Setup) equal(other Setup) bool {
	return bytes.Equal(s.Arg, other.Arg) && slices.Equal(s.Variables, other.Variables)
}

// Checker asks one module. It compiles the module at the first question. It has no Close, since the copies of a
// workload.Module share it: the garbage collector frees its machine.
type Checker struct {
	mu sync.Mutex
	*installation
	// verdicts has those for the current setup, by their encoded questions. remembered is the size of these.
	verdicts   map[string]Verdict
	remembered int
}

// installation holds the resources of a Checker.
type installation struct {
	wasm []byte
	// tried is set after an attempt to install the module with setup.
	tried bool
	setup Setup

	engine   *canister.Engine
	machine  *fsm.Machine
	explorer *fsm.Explorer // nil after a failure of the host
}

// New returns a Checker for a module that exports metadata.InspectExport.
func New(wasm []byte) *Checker {
	c := &Checker{installation: &installation{wasm: wasm}}
	runtime.AddCleanup(c, (*installation).close, c.installation)
	return c
}

// Check judges an argument of a method, given by its index in metadata.OwnMethods. A nil Checker returns Unknown.
func (c *Checker) Check(setup Setup, method int, arg []byte) Verdict {
	if c == nil {
		return Unknown
	}
	c.mu.Lock()
	defer c.mu.Unlock()

	c.prepare(setup)
	request := codec.Inspection{Method: method, Unmarshalers: true, Arg: arg}
	question := request.Encode()
	if verdict, ok := c.verdicts[string(question)]; ok {
		return verdict
	}

	verdict, _ := c.ask(question)
	if c.remembered+len(question) <= maxRemembered {
		c.verdicts[string(question)] = verdict
		c.remembered += len(question)
	}
	return verdict
}

// Refusal is like Check, but returns the module's reason for the verdict Refused, and otherwise "".
func (c *Checker) Refusal(setup Setup, method int, arg []byte) string {
	if c == nil {
		return ""
	}
	c.mu.Lock()
	defer c.mu.Unlock()

	c.prepare(setup)
	_, reason := c.ask(codec.Inspection{Method: method, Unmarshalers: true, Arg: arg}.Encode())
	return reason
}

// prepare installs the module, unless it has this setup already.
func (c *Checker) prepare(setup Setup) {
	if c.tried && c.setup.equal(setup) {
		return
	}
	c.tried = true
	c.setup = setup
	c.verdicts = map[string]Verdict{}
	c.remembered = 0
	c.explorer, _ = c.install() // the run itself reports a host that cannot run the module
}

func (c *Checker) ask(question []byte) (_ Verdict, reason string) {
	if c.explorer == nil {
		return Unknown, ""
	}

	result, err := c.explorer.Query(fsm.Query{Canister: name, Method: metadata.InspectExport, Arg: question}, 0)
	switch {
	case err != nil:
		c.explorer = nil
	case result.Status == fsm.StatusReplied:
		return Accepted, ""
	case result.Status == fsm.StatusRejected:
		return Refused, result.Text
	}
	return Unknown, ""
}

// install replaces the machine. If the constructor fails, the new one refuses all queries.
func (in *installation) install() (_ *fsm.Explorer, err error) {
	in.closeMachine()
	if in.engine == nil {
		if in.engine, err = canister.NewEngine(canister.EngineConfig{OptLevel: canister.OptBaseline}); err != nil {
			return nil, err
		}
	}
	if in.machine, err = fsm.New(fsm.Config{Engine: in.engine, Workers: 1, StatesKept: -1}); err != nil {
		return nil, err
	}

	for i, m := range []fsm.Message{
		fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.NewestRules}.Message().WithSecret([32]byte{1}),
		{Kind: fsm.KindLimits, Arg: []byte(limits)},
		{Kind: fsm.KindInstall, Canister: name, Module: in.wasm, Arg: in.setup.Arg,
			Extra: &fsm.MessageExtra{Variables: in.setup.Variables}},
	} {
		round := &fsm.Round{Time: installTime.UnixNano(), Messages: []fsm.Message{m}}
		if _, err := in.machine.ApplyRound(uint64(i+1), round); err != nil {
			return nil, err
		}
	}
	return fsm.NewExplorer(in.machine), nil
}

func (in *installation) closeMachine() {
	if in.machine != nil {
		_ = in.machine.Close() // it has no files
		in.machine = nil
	}
}

func (in *installation) close() {
	in.closeMachine()
	if in.engine != nil {
		in.engine.Close()
	}
}
