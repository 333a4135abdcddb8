//go:build cgo

package canister

import (
	"errors"
	"fmt"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// trapCode is a trap code of the engine's C API (wasmtime/trap.h).
type trapCode uint8

const (
	trapStackOverflow trapCode = 0
	trapUnreachable   trapCode = 9
)

// trapTexts lists the traps that a canister can cause. Any other trap is a host failure.
var trapTexts = map[trapCode]string{
	1:               "out of bounds memory access",
	3:               "out of bounds table access",
	4:               "indirect call to null",
	5:               "indirect call type mismatch",
	6:               "integer overflow",
	7:               "integer divide by zero",
	8:               "invalid conversion to integer",
	trapUnreachable: "unreachable",
}

// callPath calls into an instance, and gives host functions access to its memory and fuel.
type callPath interface {
	// call runs a function of type () -> () or (i64 i64) -> (). An error is a host failure.
	call(f *wasmtime.Func, args []uint64, fuel uint64) (callEnd, error)
	// frames returns the stack of the last call's trap, innermost first. It is valid until the next call.
	frames() []uint32
	memory() []byte // the current contents; accesses are tracked like the canister's own
	size() uint64   // the memory's size in bytes
	base() uintptr  // the memory's address, which does not change while its size is within 4 GiB
	resized()       // must be called after the host resizes the memory
	fuel() (uint64, error)
	setFuel(uint64) error
	close()
}

// callEnd describes how a call into an instance ended.
type callEnd struct {
	kind callKind
	trap trapCode // set if kind is callTrapped
	left uint64   // the remaining fuel
}

type callKind uint8

const (
	callReturned callKind = iota
	callTrapped
	callStopped // a host function aborted the call; Host.Stopped returns the reason
)

// run calls an exported function and returns its outcome. It neither commits nor rolls back: the changes stay in the
// instance.
func (in *instance) run(t target, x systemapi.Execution) (Outcome, error) {
	f, err := in.function(t.export)
	if err != nil {
		return Outcome{}, err
	}
	if err := in.forgetRefusals(); err != nil {
		return Outcome{}, err
	}
	if x.Env.MaxFuel != 0 {
		x.Fuel = min(x.Fuel, x.Env.MaxFuel)
	}

	// A sleep in this execution moves the canister's clock, so read it first.
	ahead := in.ahead(x.Env.Time)
	in.host.Start(x, in.certified)
	end, err := in.path.call(f, t.args, x.Fuel)

	// Output and coverage are reported however the call ended.
	in.host.FlushLog()
	if in.probed != nil && in.config.Observer != nil {
		in.config.Observer.Observe(in.module, in.module.Probes.Read(in.probed))
	}
	if err != nil {
		return Outcome{}, fmt.Errorf("run canister: %w", err)
	}

	spent := x.Fuel - end.left
	if end.kind == callReturned {
		out := in.returned(spent, x)
		out.Ahead = ahead
		return out, nil
	}

	out, err := in.cutShort(end, spent, x.Fuel)
	out.Ahead = ahead
	if out.Status == Trapped {
		out.Text = in.explainTrap(out.Text)
	}
	if err == nil && x.Env.Log != nil {
		x.Env.Log(fmt.Sprintf("%s in %s: %s%s", out.Status, t.export, out.Text, in.module.backtrace(in.path.frames())))
	}
	return out, err
}

// cutShort returns the outcome of an execution that trapped or that a host function aborted. spent is the fuel used,
// and fuel is the limit.
func (in *instance) cutShort(end callEnd, spent, fuel uint64) (Outcome, error) {
	if end.kind == callStopped {
		return in.stopped(spent, fuel)
	}
	return in.trapped(end.trap, spent, fuel)
}

// returned builds the outcome of an execution that returned normally.
func (in *instance) returned(spent uint64, x systemapi.Execution) Outcome {
	e := in.host.Effects()
	in.certified = e.CertifiedData
	out := Outcome{Fuel: spent, Calls: e.Calls, Timer: e.Timer, Accepted: e.Accepted,
		CyclesAccepted: e.CyclesAccepted, CyclesBurned: e.CyclesBurned}
	switch e.Answer {
	case systemapi.Reply:
		out.Status, out.Reply = Replied, e.Reply
	case systemapi.Reject:
		out.Status, out.RejectCode, out.Text = Rejected, rejectByCanister, e.Reject
	default:
		out.Status = NoReply
		if x.Occasion&mustAnswer != 0 {
			out.RejectCode, out.Text = rejectError, textNoReply
		}
	}
	return out
}

// mustAnswer is the set of execution kinds in which a missing reply is reported to the caller.
const mustAnswer = systemapi.InUpdate | systemapi.InReplicatedQuery | systemapi.InQuery | systemapi.InCompositeQuery

func (in *instance) function(export string) (*wasmtime.Func, error) {
	if f := in.funcs[export]; f != nil {
		return f, nil
	}
	f := in.inst.GetFunc(in.store, export)
	if f == nil {
		return nil, frozen.Errorf("module %s does not export function %q", in.module.Program.Hash, export)
	}
	in.funcs[export] = f
	return f, nil
}

// stopped returns the outcome of an execution that a host function aborted.
func (in *instance) stopped(spent, fuel uint64) (Outcome, error) {
	trap, ok := errors.AsType[systemapi.Trap](in.host.Stopped())
	switch {
	case !ok:
		return Outcome{}, fmt.Errorf("run canister: host function: %w", in.host.Stopped())
	case trap == systemapi.ErrOutOfFuel:
		return outOfFuel(fuel), nil
	}
	return failed(Trapped, systemapi.CleanText(string(trap), systemapi.MaxTrapText), spent), nil
}

// trapped returns the outcome of an execution that trapped in the engine.
func (in *instance) trapped(code trapCode, spent, fuel uint64) (Outcome, error) {
	switch code {
	case trapStackOverflow:
		// The module counts its own stack depth, so that it traps at the same point everywhere. The engine's limit
		// depends on the host, so reaching it cannot be an outcome.
		return Outcome{}, fmt.Errorf("run canister: %w", in.code.overflowError())
	case trapUnreachable:
		// Package program's checks trap with unreachable too. Their globals show whether one of them did.
		switch depth := uint32(in.depth.read()[0].Lo); {
		case in.meter.Get(in.store).I64() == program.FuelExhausted:
			return outOfFuel(fuel), nil
		case depth == program.GrowFailed:
			return Outcome{}, errors.New("run canister: the engine could not grow the memory within the limit: " +
				"this machine is short of memory")
		case depth > in.module.Program.Config.StackUnits:
			return failed(Trapped, textStackExhausted, spent), nil
		}
	}

	text, known := trapTexts[code]
	if !known {
		return Outcome{}, fmt.Errorf("run canister: unexpected trap %d", code)
	}
	return failed(Trapped, systemapi.CleanText(text+in.host.LastWords(), systemapi.MaxTrapText), spent), nil
}

func outOfFuel(fuel uint64) Outcome {
	return failed(OutOfFuel, fmt.Sprintf("the limit of %d units of fuel is used up", fuel), fuel)
}
