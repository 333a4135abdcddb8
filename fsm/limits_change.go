package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/memstore"
)

// canisterLimits returns pointers to the fields of l, keyed by name, so that assign can change them.
func canisterLimits(l *canister.Limits) map[string]*uint64 {
	return map[string]*uint64{"MemoryBytes": &l.MemoryBytes, "StableBytes": &l.StableBytes, "Fuel": &l.Fuel,
		"InstallFuel": &l.InstallFuel, "ReplyBytes": &l.ReplyBytes, "StackUnits": &l.StackUnits}
}

// clusterLimits returns the cluster's limits by name, including the defaults for new canisters.
func clusterLimits(l *Limits) map[string]*uint64 {
	out := canisterLimits(&l.Canister)
	maps.Copy(out, map[string]*uint64{"ArgBytes": &l.ArgBytes, "ModuleBytes": &l.ModuleBytes, "Canisters": &l.Canisters,
		"Sessions": &l.Sessions, "SessionReplyBytes": &l.SessionReplyBytes, "QueueMessages": &l.QueueMessages, "Calls": &l.Calls,
		"CallBytes": &l.CallBytes, "TurnMessages": &l.TurnMessages, "TurnFuel": &l.TurnFuel, "HeartbeatRounds": &l.HeartbeatRounds})
	return out
}

// assign applies changes such as "Fuel=5000 ReplyBytes=1024" to the named limits, in order.
func assign(limits map[string]*uint64, changes string) error {
	fields := frozen.Fields(changes)
	if len(fields) == 0 {
		return fmt.Errorf("no limit is named: write NAME=NUMBER, names are %s", names(limits))
	}
	for _, change := range fields {
		name, text, _ := strings.Cut(change, "=")
		limit, known := limits[name]
		if !known {
			return frozen.Errorf("there is no limit %q; names are %s", name, names(limits))
		}
		value, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return frozen.Errorf("limit %s is to be %q: write NAME=NUMBER", name, text)
		}
		*limit = value
	}
	return nil
}

func names(limits map[string]*uint64) string {
	return strings.Join(slices.Sorted(maps.Keys(limits)), ", ")
}

// Named returns all limits, keyed by the names that KindLimits messages use.
func (l Limits) Named() map[string]uint64 {
	out := map[string]uint64{}
	for name, value := range clusterLimits(&l) {
		out[name] = *value
	}
	return out
}

// MinLimitsBytes is the length always allowed for the text of a KindLimits message, even if Limits.ArgBytes is lower.
const MinLimitsBytes = 4 << 10

// limitsFor returns the limits that apply to a message of the given kind. From Rules3 on, ArgBytes and ModuleBytes are
// relaxed for KindLimits, so that limits that were set too low can always be raised again.
func (s *State) limitsFor(kind Kind) Limits {
	l := s.Limits
	if kind == KindLimits && s.Rules >= raisableLimitsRules {
		l.ArgBytes, l.ModuleBytes = max(l.ArgBytes, MinLimitsBytes), MaxModuleBytes
	}
	return l
}

// setLimits changes the cluster's limits. A change to Limits.Canister applies only to new canisters; existing canisters
// keep their own.
func (w *roundWork) setLimits(changes string) Result {
	l := w.next.Limits
	err := assign(clusterLimits(&l), changes)
	if err == nil {
		err = l.Validate()
	}
	if err != nil {
		return w.refusal("%v", err)
	}
	w.next.Limits = l
	return Result{Status: StatusReplied, Round: w.next.Round}
}

// limitCanister applies changes to one canister's limits.
func (w *roundWork) limitCanister(t *turn, changes string) (Result, error) {
	l := t.record.Limits
	if err := assign(canisterLimits(&l), changes); err != nil {
		return w.refusal("%v", err), nil
	}
	hook := t.record.LowMemory
	r, err := w.limit(t, l)
	if r.Status == StatusReplied && strings.Contains(changes, "MemoryBytes=") { // it overrides wasm_memory_limit
		w.next.memory.put(memorySetting{Canister: t.record.ID})
		t.record.LowMemory = hook
		w.noteMemory(&t.record)
	}
	return r, err
}

// limit replaces a canister's limits with l. Some limits are compiled into the module, so it compiles the module again
// and restores the canister's state in a new instance. It refuses limits that the current memories exceed.
func (w *roundWork) limit(t *turn, l canister.Limits) (Result, error) {
	c := &t.record
	if err := l.Validate(); err != nil {
		return w.refusal("%v", err), nil
	}
	state := c.live.State()
	if have := state.Memory.Size.Bytes(); have > l.MemoryBytes {
		return w.refusal("canister %q has %d bytes of memory, which is more than %d", c.Name, have, l.MemoryBytes), nil
	}
	if have := state.Stable.Size.Bytes(); have > l.StableBytes {
		return w.refusal("canister %q has %d bytes of stable memory, which is more than %d", c.Name, have, l.StableBytes), nil
	}
	config := w.machine.canisterConfig(l, c.Rules)
	module, refusal, err := w.machine.compile(loadPages(w.machine.pages, c.Code, c.CodeBytes), w.next.limitsFor(KindLimits), config)
	if err != nil || refusal != "" {
		return w.refusal("%s", refusal), err
	}
	if err := w.auditOutgoing(c); err != nil {
		return Result{}, err
	}
	live, err := canister.Restore(config, module, state)
	if err != nil {
		return Result{}, fmt.Errorf("round %d: limits of canister %s: %w", w.next.Round, c.Name, err)
	}
	w.machine.own(live)
	w.machine.retire(c.live, w.next.Round, []memstore.Version{})
	c.live, c.Limits = live, l
	c.Version++
	w.noteMemory(c)
	return Result{Status: StatusReplied, Round: w.next.Round}, nil
}
