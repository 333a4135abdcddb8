package fsm

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/pagetrie/sha256x2"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// RestoreCheckpoint replaces the machine's state with that of the checkpoint. It fails, leaving the state unchanged, if
// the restored state's root differs from the one that the checkpoint records.
func (m *Machine) RestoreCheckpoint(c *snapshot.Checkpoint) error {
	m.instances <- struct{}{}
	defer func() { <-m.instances }()

	w, index, err := m.load(c)
	if err != nil {
		return fmt.Errorf("restore checkpoint of round %d: %w", c.Round, err)
	}
	m.enter(w, index, c.Root)

	// The state table records the log index of the last round. The checkpoint may also cover a later membership change,
	// so advance the applied index to it: reads wait for that index too.
	m.StoreConfiguration(min(c.ConfigurationIndex, c.Index), c.Configuration)
	return nil
}

// load builds a state and its resources (see world) from a checkpoint, without changing the machine. It also returns
// the log index that the state table records.
func (m *Machine) load(c *snapshot.Checkpoint) (world, uint64, error) {
	table, err := tableOf(c)
	if err != nil {
		return world{}, 0, err
	}

	// The new state gets a page store of its own, since queries may still be reading the old state.
	pages, err := memstore.OpenStore(m.cfg.Store)
	if err != nil {
		return world{}, 0, err
	}
	w := newWorld(table.state(), pages)

	c.Hold() // until the world is closed: its pages and tries are read from the files on demand
	w.checkpoint = c
	w.verification = newVerification()

	if err := m.fill(&w, table, c); err != nil {
		return world{}, 0, errors.Join(err, w.close())
	}
	return w, table.Index, nil
}

func (t *StateTable) state() State {
	return State{Round: t.Round, Time: t.Time, NextSession: t.NextSession, NextCanister: t.NextCanister, Limits: t.Limits,
		Rules: t.Rules, Cluster: t.Cluster}
}

// fill populates a new world and checks its root against the checkpoint's. Memories stay in their files: only their
// roots are read now, and the rest is verified on use.
func (m *Machine) fill(w *world, table *StateTable, c *snapshot.Checkpoint) (err error) {
	defer pagetrie.CatchUnreadable(&err)
	for _, s := range table.Sessions {
		issued := s != nil && s.ID != 0 && s.ID < table.NextSession
		if !issued || w.state.sessions.get(s.ID) != nil {
			return errors.New("state table: its sessions are not in order")
		}
		w.state.sessions.put(w.state.Round, s)
	}
	if err := w.state.loadParts(table.parts); err != nil {
		return err
	}

	memories := make(map[string]memstore.Version, len(c.Memories))
	for _, memory := range c.Memories {
		v, err := w.mapMemory(memory)
		if err != nil {
			return err
		}
		memories[memory.Name] = v
	}
	for i := range table.Canisters {
		if err := m.restoreCanister(w, &table.Canisters[i], memories); err != nil {
			return fmt.Errorf("canister %s: %w", table.Canisters[i].Head.Name, err)
		}
	}

	// The root is computed as after a round, so it checks the table and the memories' roots together.
	root, err := w.root()
	if err == nil && root != c.Root {
		err = fmt.Errorf("state root is %s, the checkpoint says %s: it is damaged", root, c.Root)
	}
	return err
}

// mapMemory adds the page files of a checkpoint's memory to the world's page store, and returns the memory as a
// version. The pages are not copied: they are mapped from the files.
func (w *world) mapMemory(memory *snapshot.MemoryFile) (memstore.Version, error) {
	pages := w.pages

	// A layer's pages get consecutive handles, of which first holds the lowest.
	first := make([]pagetrie.Value, len(memory.Layers))
	for i, layer := range memory.Layers {
		if layer.Len() == 0 { // the layer stores no pages to map; it only marks pages as zero
			w.files = append(w.files, restoredFile{memory: memory, layer: layer})
			continue
		}

		area := memstore.PageArea{File: layer.File, Offset: layer.DataOffset, Pages: memstore.PageCount(layer.Len()),
			Contents: layer.Contents(),
			Hash:     func(i memstore.PageCount) pagetrie.Hash { return layer.Hash(uint64(i)) },
			Damaged:  func(i memstore.PageCount) error { return memory.DamagedPage(layer, uint64(i)) }}
		area.Superseded = func(position memstore.PageCount) bool {
			newest, stored := memory.Find(layer.PageIndex(uint64(position)))
			return !stored || newest.Layer != i
		}
		var err error
		if first[i], err = pages.AddFile(area); err != nil {
			return memstore.Version{}, fmt.Errorf("map memory %s: %w", memory.Name, err)
		}
		w.files = append(w.files, restoredFile{memory, layer, first[i]})
	}

	trie, err := memory.Stored(first)
	if err != nil {
		return memstore.Version{}, fmt.Errorf("map memory %s: %w", memory.Name, err)
	}
	v := memstore.Version{Size: memstore.PageCount(memory.Size), Pages: trie}
	if err := memory.CheckRoot(v.Pages.Root(pages)); err != nil {
		return memstore.Version{}, fmt.Errorf("map memory %s: %w", memory.Name, err)
	}

	// The extents let an instance map the memory without loading the whole trie.
	return v.Known(func(yield func(memstore.Row) bool) {
		memory.Extents(func(page uint64, at snapshot.PageRef, count uint64) bool {
			return yield(memstore.Row{Start: memstore.PageIndex(page), Count: memstore.PageCount(count), First: first[at.Layer] + pagetrie.Value(at.Position)})
		})
	}), nil
}

func (m *Machine) restoreCanister(w *world, t *CanisterTable, memories map[string]memstore.Version) error {
	memory, haveMemory := memories[memoryName(t.Head.ID)]
	stable, haveStable := memories[stableName(t.Head.ID)]
	code, haveCode := memories[codeName(t.Head.ID)]
	complete := haveMemory && haveStable && haveCode
	if !complete || t.CodeBytes > uint64(code.Size)*memstore.PageSize {
		return errors.New("the checkpoint does not hold its memories and its module")
	}

	record, err := t.record()
	if err != nil {
		return err
	}
	issued := record.ID != 0 && w.state.used(record.ID)
	if !issued || w.state.canister(record.ID) != nil || w.names[record.Name] != 0 {
		return errors.New("the canister table is not in order")
	}

	bytes := loadPages(w.pages, code, t.CodeBytes)
	config := m.canisterConfig(record.Limits, record.Rules)
	config.Store = w.pages // the machine's store is still the old state's
	program, err := config.Prepare(bytes)
	if err != nil || program.Hash != record.Module {
		// A corrupt module may also fail to parse. Report the corruption, which is the cause.
		if sum := canister.ModuleHash(sha256x2.Sum(bytes)); sum != record.Module {
			return fmt.Errorf("its module has hash %s, the checkpoint says %s", sum, record.Module)
		}
		return fmt.Errorf("prepare module: %w", err)
	}
	module, err := m.cfg.Engine.Compile(program)
	if err != nil {
		return err
	}

	record.Code = code
	record.chunks = chunkStore{t.chunks, memories[chunksName(t.Head.ID)]}
	if err := record.chunks.check(); err != nil {
		return err
	}
	record.State = canister.State{Memory: memory, Globals: t.Globals, Stable: stable, CertifiedData: t.CertifiedData}
	if x := t.extra; x != nil {
		record.Cycles, record.LowMemory, record.profile = x.Cycles, x.LowMemory, x.Profile.sealed()
		if err := record.restoreSnapshots(x.Snapshots, memories); err != nil {
			return err
		}
	}

	record.live, err = canister.Restore(config, module, record.State)
	if err != nil {
		return err
	}
	w.live[record.live] = struct{}{}
	w.names[record.Name] = record.ID
	w.state.putCanisters([]*canisterRecord{record})
	return nil
}

// record converts a checkpoint's table entry to a canister record that still lacks its memories and its Wasm instance.
// It checks the entry's invariants, since a matching root does not prove that the entry is safe to use.
func (t *CanisterTable) record() (*canisterRecord, error) {
	h := &t.Head
	c := &canisterRecord{ID: h.ID, Name: h.Name, Module: h.Module, CodeBytes: t.CodeBytes, Controllers: h.Controllers, Limits: h.Limits, Rules: t.Rules, Version: h.Version,
		Life: h.Life, Timer: h.Timer, NextContext: h.NextContext, NextCall: h.NextCall, Stops: h.Stops}

	outstanding := map[contextID]uint64{}
	last := callID(0)
	for _, call := range t.Calls {
		if call == nil || call.ID <= last || call.ID >= h.NextCall || len(call.OnCleanup) > 1 {
			return nil, errors.New("its calls are not in order")
		}
		last = call.ID
		outstanding[call.Context]++
		c.addCall(call)
	}

	// Each context must have exactly the calls that it counts, and each call a context.
	for _, context := range t.Contexts {
		if context == nil || context.ID >= h.NextContext || context.Outstanding == 0 || outstanding[context.ID] != context.Outstanding {
			return nil, errors.New("its call contexts do not fit its calls")
		}
		delete(outstanding, context.ID)
		c.keepContext(context)
	}
	if len(outstanding) > 0 || len(c.Contexts) != len(t.Contexts) {
		return nil, errors.New("its calls do not fit its call contexts")
	}

	for _, q := range t.Queue {
		if q == nil {
			return nil, errors.New("its queue has a nil entry")
		}
		c.push(q)
	}

	switch {
	case c.Life < Running || c.Life > Stopped:
		return nil, fmt.Errorf("invalid lifecycle state %d", c.Life)
	case c.Life == Stopped && len(c.Contexts) > 0, c.Life == Stopping && len(c.Contexts) == 0, c.Life != Stopping && len(c.Stops) > 0:
		return nil, fmt.Errorf("it is %s with %d call contexts, and %d wait for it to stop", c.Life, len(c.Contexts), len(c.Stops))
	}
	return c, nil
}
