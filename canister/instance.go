//go:build cgo

package canister

import (
	"errors"
	"fmt"
	"time"

	"github.com/bytecodealliance/wasmtime-go/v48"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/memstore"
)

// instance is one instantiated module over a tracked memory. One goroutine
// uses it at a time.
type instance struct {
	config  Config
	module  *Module
	code    *nativeCode // the module's code when the instance was created
	store   *wasmtime.Store
	inst    *wasmtime.Instance
	mem     *wasmtime.Memory // nil if the module has no memory, or one of maximum size 0
	path    callPath
	globals *globalSet
	depth   *globalSet
	meter   *wasmtime.Global // the fuel counter
	timer   *globalSet       // the canister's clock; nil unless Program.HasClock
	tracked *memstore.Memory // tracks the dirty pages of mem; nil if mem is nil
	stable  *stableMemory
	host    *systemapi.Host
	funcs   map[string]*wasmtime.Func

	lastGrow  *globalSet // the result of the last memory.grow (program.GrowExport)
	kept      Kept
	certified []byte // the data set by ic0.certified_data_set
	probed    []byte // the memory that coverage probes write; nil without probes
	woke      int64  // during a burst, a copy of Clock that is faster to read

	idleSince time.Time // when its last query ended; see queryPool
}

// errTrapAtInstantiation is returned by newInstance when the module's element segments do not fit its tables.
const errTrapAtInstantiation = systemapi.Trap("out of bounds table access: an element segment lies outside its table")

// instanceConfig describes the module and state of a new instance.
type instanceConfig struct {
	Config
	module *Module
	state  *State           // the state to load; nil for an install or upgrade
	memory memstore.Version // if state is nil: the old memory that an upgrade keeps
	query  bool             // the instance only runs queries
	like   *memstore.Memory // another memory of this canister, whose mappings speed up memstore.Attach; may be nil
}

// newInstance instantiates the module and loads the state, without running the start function. Errors other than
// errTrapAtInstantiation are host failures.
func newInstance(c instanceConfig) (*instance, error) {
	in := &instance{config: c.Config, module: c.module, funcs: make(map[string]*wasmtime.Func)}
	in.stable = newStableMemory(c.Config)
	in.host = systemapi.NewHost(in, systemapi.Limits{Rules: uint64(c.Rules), ReplyBytes: c.Limits.ReplyBytes, CopyWeight: c.Rules.copyWeight(),
		WrittenPageCost: c.Rules.writtenPageCost()})
	if err := in.instantiate(); err != nil {
		return nil, err
	}

	in.bind()
	if err := in.lay(c); err != nil {
		return nil, errors.Join(err, in.close())
	}
	return in, nil
}

// instantiate makes the engine's instance of the module's current code.
func (in *instance) instantiate() error {
	m := in.module
	m.instantiating.RLock()
	defer m.instantiating.RUnlock()

	in.code = m.code()
	linker, err := in.code.backend.linkerFor(m.Program)
	if err != nil {
		return err
	}

	in.store = wasmtime.NewStoreWithData(in.code.backend.engine, in.host)
	if in.inst, err = linker.Instantiate(in.store, in.code.compiled); err != nil {
		in.store.Close()
		if t, ok := errors.AsType[*wasmtime.Trap](err); ok && t.Code() != nil && *t.Code() == wasmtime.TableOutOfBounds {
			return errTrapAtInstantiation
		}
		return fmt.Errorf("instantiate module %s: %w", m.Program.Hash, err)
	}
	return nil
}

// bind looks up the exports that package program added to the module, and sets up the instance's call path.
func (in *instance) bind() {
	p := in.module.Program
	globals := make([]*wasmtime.Global, len(p.Globals))
	for i := range globals {
		globals[i] = in.inst.GetExport(in.store, program.GlobalExport(i)).Global()
	}
	in.globals = newGlobalSet(in.store, globals, p.Globals)
	depth := in.inst.GetExport(in.store, program.DepthExport).Global()
	in.depth = newGlobalSet(in.store, []*wasmtime.Global{depth}, []program.ValType{program.I32})
	in.meter = in.inst.GetExport(in.store, program.FuelExport).Global()
	grown := in.inst.GetExport(in.store, program.GrowExport).Global()
	in.lastGrow = newGlobalSet(in.store, []*wasmtime.Global{grown}, []program.ValType{p.Address()})
	if p.HasClock {
		in.timer = newGlobalSet(in.store, globals[len(globals)-1:], []program.ValType{program.I64})
	}
	if p.MemoryMax > 0 {
		in.mem = in.inst.GetExport(in.store, program.MemoryExport).Memory()
	}
	if in.module.Probes != nil {
		in.probed = in.inst.GetExport(in.store, program.ProbeExport).Memory().UnsafeData(in.store)
	}
	if in.code.backend.callPath == CallStock {
		in.path = &stockCall{store: in.store, mem: in.mem, meter: in.meter, host: in.host}
	} else {
		in.path = newThinCall(in)
	}
}

// lay sets the globals and the memory to c.state, and attaches a dirty-page tracker to the memory. If c.state is nil,
// the globals keep their initial values and the memory starts as c.memory, which is empty for a new canister.
func (in *instance) lay(c instanceConfig) error {
	version := c.memory
	if c.state != nil {
		version = c.state.Memory
		if err := in.globals.write(c.state.Globals); err != nil {
			return err
		}
	}
	if in.mem == nil {
		return nil
	}
	if err := in.growTo(version.Size); err != nil {
		return err
	}
	var err error
	in.tracked, err = memstore.Attach(memstore.MemoryConfig{
		Store:    c.Store,
		Tracker:  c.Tracker,
		Base:     in.path.base(),
		Reserved: c.module.Program.MemoryMax * memstore.WasmPageSize,
		Size:     in.size().Bytes(),
		Version:  version,
		Query:    c.query,
		Like:     c.like,
	})
	return err
}

func (in *instance) size() memstore.PageCount {
	return memstore.PageCount(in.path.size() / memstore.PageSize)
}

// growTo grows the engine's memory to the given size.
func (in *instance) growTo(size memstore.PageCount) error {
	now := in.size()
	if size <= now {
		return nil
	}
	if _, err := in.mem.Grow(in.store, uint64((size-now)/perWasmPage)); err != nil {
		return fmt.Errorf("grow memory from %d to %d bytes: %w", now.Bytes(), size.Bytes(), err)
	}
	in.path.resized()
	return nil
}

// lengthen grows an idle instance's memory to size, if it is smaller, and informs the tracker.
func (in *instance) lengthen(size memstore.PageCount) error {
	if in.tracked == nil || in.size() >= size {
		return nil
	}
	if err := in.growTo(size); err != nil {
		return err
	}
	return in.tracked.Resize(in.size())
}

// writeSegments writes the active data segments.
func (in *instance) writeSegments() {
	for _, s := range in.module.Program.Segments {
		copy(in.memory()[s.Offset:], s.Bytes)
	}
}

// begin starts a transaction. The instance must already be at the given state.
func (in *instance) begin(s State) error { return in.beginKind(s, 0) }

// beginKind is like begin, with a hint for the tracker: executions of the same kind probably write the same pages. The
// hint affects only speed.
func (in *instance) beginKind(s State, kind uint64) error {
	in.stable.begin(s.Stable)
	in.certified = s.CertifiedData
	if in.tracked == nil {
		return nil
	}

	if err := in.tracked.AuditExpiring(); err != nil {
		return err
	}
	return in.tracked.BeginKind(kind)
}

// commit keeps the message's changes and returns the new state.
func (in *instance) commit() (State, error) {
	s := State{Globals: in.globals.read(), CertifiedData: in.certified}
	var err error
	if s.Stable, err = in.stable.commit(in.kept.Stable); err != nil {
		return s, err
	}

	if in.tracked == nil {
		return s, nil
	}
	c, err := in.tracked.Commit(in.size())
	s.Memory = c.Version
	return s, err
}

// rollback undoes the current transaction, which began at state s. That includes any growth of the memory.
func (in *instance) rollback(s State) error {
	in.stable.begin(s.Stable)
	if in.tracked != nil {
		// The tracker cannot roll back a memory that has grown (memstore.ErrGrown), so shrink it first.
		if err := in.shrinkTo(s.Memory.Size); err != nil {
			return err
		}
		if err := in.tracked.Rollback(in.size()); err != nil {
			return err
		}
	}

	// A trap leaves the stack counter at the depth of the trap.
	return errors.Join(in.globals.write(s.Globals), in.depth.write([]Global{{Lo: 0}}))
}

// advance sets the memory and globals of an idle instance to those of s, another state of the same canister. If it
// returns memstore.ErrSize, the instance's memory is too large for s, and the caller must create a new instance.
func (in *instance) advance(s State) error {
	if in.tracked != nil {
		if err := in.lengthen(s.Memory.Size); err != nil {
			return err
		}
		if err := in.tracked.Advance(s.Memory); err != nil {
			return err
		}
	}
	return in.globals.write(s.Globals)
}

// close frees the instance. It must be called before the engine is closed.
func (in *instance) close() error {
	var err error
	if in.tracked != nil {
		err = in.tracked.Detach()
	}
	in.path.close()
	in.store.Close()
	return err
}

func (in *instance) memory() []byte { return in.path.memory() }

// The following methods implement systemapi.Machine.

// Memory returns the linear memory's current contents.
func (in *instance) Memory() []byte { return in.path.memory() }

// Stable returns the stable memory.
func (in *instance) Stable() systemapi.StableMemory { return in.stable }

// Fuel returns the remaining fuel.
func (in *instance) Fuel() (uint64, error) { return in.path.fuel() }

// SetFuel sets the remaining fuel.
func (in *instance) SetFuel(fuel uint64) error { return in.path.setFuel(fuel) }

// Clock returns the canister's clock, which a sleep (WASI's poll_oneoff) may have advanced beyond the round's time. It
// returns 0 for a module that cannot sleep.
func (in *instance) Clock() int64 {
	if in.timer == nil {
		return 0
	}
	return int64(in.timer.read()[0].Lo)
}

// ahead returns by how many nanoseconds sleeps have set the canister's clock ahead of now.
func (in *instance) ahead(now int64) int64 {
	if clock := in.Clock(); clock != 0 && clock > now {
		return clock - now
	}
	return 0
}

// SetClock sets the canister's clock.
func (in *instance) SetClock(t int64) error {
	in.woke = t
	return in.timer.write([]Global{{Lo: uint64(t)}})
}
