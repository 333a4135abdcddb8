package workload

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

// This file asks a Go package's module whether its unmarshalers refuse a value in a generated argument. Candid
// bypasses them, so such a value would break a program that relies on their checks.
//
//	Candid argument ─▶ the query metadata.InspectExport, on a private installation ─▶ argVerdict
//
// A search sends the same query, but in its current state and with more fuel. An argChecker asks in the initial state.
//
// Unless the host fails, an argVerdict depends only on the module, its argCheckSetup and the question. A simulation's
// process has no argChecker: it receives generated calls. An argChecker is safe for concurrent use.

// argVerdict is a module's answer about an argument.
type argVerdict uint8

const (
	// argUnknown means that the module could not be installed, or that the query has failed.
	argUnknown argVerdict = iota
	argAccepted
	argRefused
)

const (
	checkerCanister = "app"
	// checkerLimits bound a constructor that gets a generated argument, and an unmarshaler that is slow for some texts.
	checkerLimits = "InstallFuel=5000000000 Fuel=50000000"
	// maxRememberedVerdicts bounds the bytes of the questions whose verdicts are kept.
	maxRememberedVerdicts = 4 << 20
)

var checkerInstallTime = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// argCheckSetup has the inputs of an installation, which may configure the unmarshalers.
type argCheckSetup struct {
	Arg       []byte
	Variables []fsm.Variable
}

func (s argCheckSetup) equal(other argCheckSetup) bool {
	return bytes.Equal(s.Arg, other.Arg) && slices.Equal(s.Variables, other.Variables)
}

// argChecker asks one module. It compiles the module at the first question. It has no Close, since the copies of a
// Module share it: the garbage collector frees its machine.
type argChecker struct {
	mu sync.Mutex
	*installation
	// verdicts has those for the current setup, by their encoded questions. remembered is the size of these.
	verdicts   map[string]argVerdict
	remembered int
}

// installation holds the resources of an argChecker.
type installation struct {
	wasm []byte
	// tried is set after an attempt to install the module with setup.
	tried bool
	setup argCheckSetup

	engine   *canister.Engine
	machine  *fsm.Machine
	explorer *fsm.Explorer // nil after a failure of the host
}

// newArgChecker returns an argChecker for a module that exports metadata.InspectExport.
func newArgChecker(wasm []byte) *argChecker {
	c := &argChecker{installation: &installation{wasm: wasm}}
	runtime.AddCleanup(c, (*installation).close, c.installation)
	return c
}

// Check judges an argument of a method, given by its index in metadata.OwnMethods. A nil argChecker returns argUnknown.
func (c *argChecker) Check(setup argCheckSetup, method int, arg []byte) argVerdict {
	if c == nil {
		return argUnknown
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
	if c.remembered+len(question) <= maxRememberedVerdicts {
		c.verdicts[string(question)] = verdict
		c.remembered += len(question)
	}
	return verdict
}

// Refusal is like Check, but returns the module's reason for the verdict argRefused, and otherwise "".
func (c *argChecker) Refusal(setup argCheckSetup, method int, arg []byte) string {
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
func (c *argChecker) prepare(setup argCheckSetup) {
	if c.tried && c.setup.equal(setup) {
		return
	}
	c.tried = true
	c.setup = setup
	c.verdicts = map[string]argVerdict{}
	c.remembered = 0
	c.explorer, _ = c.install() // the run itself reports a host that cannot run the module
}

func (c *argChecker) ask(question []byte) (_ argVerdict, reason string) {
	if c.explorer == nil {
		return argUnknown, ""
	}

	result, err := c.explorer.Query(fsm.Query{Canister: checkerCanister, Method: metadata.InspectExport, Arg: question}, 0)
	switch {
	case err != nil:
		c.explorer = nil
	case result.Status == fsm.StatusReplied:
		return argAccepted, ""
	case result.Status == fsm.StatusRejected:
		return argRefused, result.Text
	}
	return argUnknown, ""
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
		{Kind: fsm.KindLimits, Arg: []byte(checkerLimits)},
		{Kind: fsm.KindInstall, Canister: checkerCanister, Module: in.wasm, Arg: in.setup.Arg,
			Extra: &fsm.MessageExtra{Variables: in.setup.Variables}},
	} {
		round := &fsm.Round{Time: checkerInstallTime.UnixNano(), Messages: []fsm.Message{m}}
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
