package proposal

import (
	"errors"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// maxWait is the longest wait. A test on the real clock may need to go from the module's start to today.
const maxWait = 20 * 366 * value.Day

// newRequest returns the input for the native search of a, which remixes the calls of its unit tests outside the
// module. The request allows the same methods, arguments and waits as the target does. The error says why a native
// search cannot match the target.
func newRequest(t *runner.Target, a *runner.App) (r wire.Request, err error) {
	if a.Restored {
		return r, errors.New("a native search cannot start from the state of --data")
	}

	r = wire.Request{Init: a.Arg, Invariants: a.Properties.Invariants, AtRest: a.Properties.AtRest,
		StopAtPanic: t.Config.IsViolation(sequence.ProblemTrap), MaxWait: maxWait}
	if a.First != a.Last && a.UpgradeArg != nil {
		r.Init = a.UpgradeArg
	}
	if codec.IsJSON(r.Init) {
		if r.Init, err = approximateInCandid(r.Init, a.Interface.Init); err != nil {
			return r, errors.New("a native search cannot read this --init")
		}
	}
	if t.Config.Off.Has(sequence.FaultTime) {
		r.MaxWait = 0
	}

	// Whole seconds among the source's constants may be periods that are worth waiting for.
	for _, n := range a.Last.Hints.Source.Integers {
		if d := time.Duration(n); d >= time.Second && d <= 400*value.Day && d%time.Second == 0 {
			r.Durations = append(r.Durations, d)
		}
	}

	for _, m := range a.Last.Methods {
		if !m.Described || m.IsCommand() || slices.Contains(a.SnapshotPair, m.Name) {
			continue
		}
		method := wire.Method{Name: m.Name, Query: m.Query, Weight: m.Weight}
		for _, arg := range m.Args {
			if arg, err = approximateInCandid(arg, m.Types); err != nil {
				return r, errors.New("a native search cannot read the arguments of this --call")
			}
			method.Fixed = append(method.Fixed, arg)
		}
		r.Methods = append(r.Methods, method)
	}
	DescribeMethods(&r, a.Interface, &a.Last.Hints)

	r.Workload, err = workloadOf(t, a)
	return r, err
}

// approximateInCandid converts an argument in JSON to Candid, which is all that a native search reads. The result may
// miss the effect of an unmarshaler. That can only cost proposals, since the module replays them with the original
// argument.
func approximateInCandid(arg []byte, types []*candid.Type) ([]byte, error) {
	if !codec.IsJSON(arg) {
		return arg, nil
	}
	return candidjson.Encode(string(arg), types)
}

// workloadOf returns the updates of a in the target's workload.
func workloadOf(t *runner.Target, a *runner.App) (calls []wire.Call, _ error) {
	errWorkload := errors.New("a native search cannot start from the state after this --workload")
	for _, message := range t.Config.Messages {
		switch m := a.Last.ByName[message.Method]; {
		case message.Canister != a.Name:
		case message.Change != 0 || m == nil || a.First != a.Last:
			return nil, errWorkload
		case !m.Query:
			arg, err := approximateInCandid(message.Arg, m.Types)
			if err != nil {
				return nil, errWorkload
			}
			calls = append(calls, wire.Call{Method: m.Name, Arg: arg})
		}
	}
	return calls, nil
}
