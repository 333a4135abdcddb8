//go:build cgo

package canister

import (
	"fmt"
	"time"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
)

// Burst is a transaction in which a fuzzer calls one exported function many times, and which is then undone. The calls
// need no commit and no rollback between them, so each costs little more than the module's own code.
//
// The function is no entry point, so no message can reach it.
type Burst struct {
	c    *Canister
	f    *wasmtime.Func
	args [2]uint64
}

// burstKind is the tracker's hint for all bursts (see Input.kind).
var burstKind = Input{Entry: EntryCleanup, Method: "burst"}.kind()

// burstWait is the longest that one call of a burst may sleep.
const burstWait = time.Minute

// BeginBurst begins a burst of calls of the export, a function of type (i64 i64) -> (). It returns nil if the module has
// no such function. Until End, the canister must not be used otherwise, and only this goroutine may use the Burst.
func (c *Canister) BeginBurst(export string) (*Burst, error) {
	if c.broken != nil {
		return nil, c.broken
	}
	if err := c.switchCode(); err != nil {
		return nil, c.failBurst(err)
	}

	in := c.live
	f := in.funcs[export]
	if f == nil {
		if f = in.inst.GetFunc(in.store, export); f == nil || !takesTwoWords(f.Type(in.store)) {
			return nil, nil
		}
		in.funcs[export] = f
	}

	in.woke = in.Clock()
	if err := in.beginKind(c.State(), burstKind); err != nil {
		return nil, c.failBurst(err)
	}
	return &Burst{c: c, f: f}, nil
}

func takesTwoWords(t *wasmtime.FuncType) bool {
	params := t.Params()
	return len(t.Results()) == 0 && len(params) == 2 &&
		params[0].Kind() == wasmtime.KindI64 && params[1].Kind() == wasmtime.KindI64
}

// Call calls the function with word and the length of arg. The function uses the System API as an update method does.
// It traps if it sleeps for more than a minute.
//
// Nothing is undone after a trap or when the fuel runs out, so only End may follow those outcomes.
func (b *Burst) Call(env Env, word uint64, arg []byte) (Outcome, error) {
	in := b.c.live
	x := systemapi.Execution{Env: env, Occasion: systemapi.InUpdate, Arg: arg, Fuel: b.c.config.Limits.Fuel}
	if env.MaxFuel != 0 {
		x.Fuel = min(x.Fuel, env.MaxFuel)
	}
	began := max(env.Time, in.woke)

	in.host.Start(x, in.certified)
	b.args = [2]uint64{word, uint64(len(arg))}
	end, err := in.path.call(b.f, b.args[:], x.Fuel)
	if err != nil {
		return Outcome{}, b.c.failBurst(err)
	}

	spent := x.Fuel - end.left
	switch {
	case end.kind != callReturned:
		out, err := in.cutShort(end, spent, x.Fuel)
		return out, b.c.failBurst(err)
	case in.woke-began > int64(burstWait):
		return failed(Trapped, "slept for over a minute", spent), nil
	}
	return in.returned(spent, x), nil
}

// End undoes the calls. If the module has probes, it first reports the coverage of all calls to o, which must clear the
// counters. Config.Observer sees nothing of a burst.
func (b *Burst) End(o Observer) error {
	if in := b.c.live; in.probed != nil {
		o.Observe(in.module, in.module.Probes.Read(in.probed))
	}
	return b.c.failBurst(b.c.rollback())
}

// failBurst makes the canister unusable if err is not nil. It returns the error that has made it so, if any.
func (c *Canister) failBurst(err error) error {
	if err != nil && c.broken == nil {
		c.broken = fmt.Errorf("burst of calls: %w", err)
	}
	return c.broken
}
