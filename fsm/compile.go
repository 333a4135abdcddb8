package fsm

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
)

// Compile compiles c into the engine's cache and returns the module's hash. Call it before proposing a message, so that
// the message's round need not wait for the compiler. It runs on the caller's goroutine, concurrently with rounds, and
// never changes an outcome. If the module is invalid, refusal says why. If c.Limits is invalid, Compile does nothing,
// and the round refuses the message.
func (m *Machine) Compile(c Code) (hash canister.ModuleHash, refusal string, err error) {
	cluster, config, known := m.configOf(&c)
	if !known {
		return hash, "", nil
	}
	module, refusal, err := m.compile(c.Module, cluster, config)
	if module == nil {
		return hash, refusal, err
	}
	if c.Optimize {
		m.cfg.Engine.Optimize(module)
	}
	return module.Program.Hash, "", nil
}

// largeMemory is the size of a linear memory from which an upgrade takes seconds.
const largeMemory = 64 << 20

// IsLargeAndHot reports whether an upgrade of the named canister should be compiled with Code.Optimize. All rounds wait
// while it loads a large state, which takes Winch's code much longer. And the successor of a hot module would soon be
// optimized anyway.
func (m *Machine) IsLargeAndHot(name string) bool {
	_, c := m.compiledFor(name)
	return c != nil && c.State.Memory.Size.Bytes() >= largeMemory && c.live.Module().IsHot()
}

// configOf returns what is needed to compile c: the cluster's limits, and the limits and rules of the canister. If
// c.Module is nil, it sets it to the canister's current module. known is false if c.Limits is an invalid change, a
// change for a canister that does not exist, or one that its memory exceeds. Nothing can then be compiled in advance.
func (m *Machine) configOf(c *Code) (cluster Limits, config canister.Config, known bool) {
	s, record := m.compiledFor(c.Canister)
	config.Limits, config.Rules = s.Limits.Canister, s.Rules
	var own []byte
	if record != nil {
		config.Limits, own = record.Limits, record.live.Module().Program.Original
		if c.Module != nil {
			config.Limits = s.memory.limitsForNewCode(record)
		}
	}
	if l := &config.Limits; c.Limits != "" && (own == nil || assign(canisterLimits(l), c.Limits) != nil || l.Validate() != nil) {
		return s.Limits, config, false
	}
	if c.Module == nil && record != nil {
		c.Module, config.Rules = own, record.Rules
		return s.limitsFor(KindLimits), config, record.State.Memory.Size.Bytes() <= config.Limits.MemoryBytes
	}
	return s.Limits, config, true
}

// Refusal returns the reason why Compile would refuse the module of c, or "" if it would not. It validates the module
// without compiling it.
func (m *Machine) Refusal(c Code) string {
	cluster, config, known := m.configOf(&c)
	if !known {
		return ""
	}
	prepared, refusal := prepare(c.Module, cluster, config)
	if prepared == nil {
		return refusal
	}
	if err := m.cfg.Engine.Validate(prepared); err != nil {
		return err.Error()
	}
	return ""
}

// compiledFor returns the newest published state and the record of the canister with the given name or principal.
// record is nil if there is no such canister. The two determine the limits and rules for compiling its module.
func (m *Machine) compiledFor(name string) (s State, record *canisterRecord) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.current == nil {
		return newState(DefaultLimits()), nil
	}
	s = m.current.state
	record = s.canisterNamed(name)
	if principal, err := canister.ParsePrincipal(name); record == nil && err == nil {
		id, _ := canister.CanisterOf(principal)
		record = s.canister(CanisterID(id))
	}
	return s, record
}

// prepare checks a module against the cluster's size limit, then validates and instruments it under the limits and
// rules of c. If the module is invalid, p is nil and refusal is the reason.
func prepare(wasm []byte, cluster Limits, c canister.Config) (p *canister.Program, refusal string) {
	if limit := cluster.ModuleBytes; uint64(len(wasm)) > limit {
		return nil, fmt.Sprintf("module is %d bytes long, the cluster allows %d", len(wasm), limit)
	}
	p, err := c.Prepare(wasm)
	if err != nil {
		return nil, err.Error()
	}
	return p, ""
}

// compile prepares and compiles a module with the limits and rules of c. refusal explains why the module is invalid; an
// error is a host failure.
func (m *Machine) compile(wasm []byte, cluster Limits, c canister.Config) (module *canister.Module, refusal string, err error) {
	prepared, refusal := prepare(wasm, cluster, c)
	if prepared == nil {
		return nil, refusal, nil
	}
	module, err = m.cfg.Engine.Compile(prepared)
	if refusal := new(program.Refusal); errors.As(err, &refusal) {
		return nil, refusal.Error(), nil
	}
	if err != nil {
		return nil, "", fmt.Errorf("compile module: %w", err)
	}
	return module, "", nil
}
