package statesource

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Canister is a canister in one state. It is valid while its source is open.
type Canister struct {
	Name string
	// Hash identifies the module.
	Hash canister.ModuleHash
	// Version increases with every committed execution.
	Version uint64
	// Code holds the module in its first CodeBytes bytes.
	Code      gostate.Memory
	CodeBytes uint64
	// Memory is the canister's linear memory.
	Memory gostate.Memory
}

// Program reads the canister's module. The errors are those of gostate.ReadProgram, or of the source.
func (c *Canister) Program() (*gostate.Program, error) {
	module, err := c.Module()
	if err != nil {
		return nil, err
	}
	return gostate.ReadProgram(module)
}

// Module returns the canister's binary.
func (c *Canister) Module() ([]byte, error) {
	if c.CodeBytes > min(fsm.MaxModuleBytes, c.Code.Pages*gostate.PageSize) {
		return nil, fmt.Errorf("the state has no module of %d bytes", c.CodeBytes)
	}

	pages := (c.CodeBytes + gostate.PageSize - 1) / gostate.PageSize
	module := make([]byte, pages*gostate.PageSize)
	for page := range pages {
		if err := c.Code.ReadPage(page, module[page*gostate.PageSize:][:gostate.PageSize]); err != nil {
			return nil, err
		}
	}
	return module[:c.CodeBytes], nil
}

// Open returns the state of a Go program.
func (c *Canister) Open() (*gostate.State, error) {
	p, err := c.Program()
	if err != nil {
		return nil, err
	}
	return p.Open(c.Memory)
}

// FromCheckpoint returns the canisters of a checkpoint. Each page is verified when it is read.
func FromCheckpoint(c *snapshot.Checkpoint) ([]Canister, error) {
	contents, err := fsm.ReadContents(c)
	if err != nil {
		return nil, fmt.Errorf("checkpoint %s: %w", c.Dir, err)
	}

	var canisters []Canister
	for _, k := range contents.Canisters {
		code, memory := c.Memory(k.Code), c.Memory(k.Memory)
		if code == nil || memory == nil {
			return nil, fmt.Errorf("checkpoint %s lacks the module or the memory of canister %s", c.Dir, k.Name)
		}
		canisters = append(canisters, Canister{Name: k.Name, Hash: k.Module, Version: k.Version,
			Code: fileMemory(code), CodeBytes: k.CodeBytes, Memory: fileMemory(memory)})
	}
	return canisters, nil
}

// fileMemory returns a memory of a checkpoint. It checks the hash of each page that it reads.
func fileMemory(m *snapshot.MemoryFile) gostate.Memory {
	return gostate.Memory{Pages: m.Size, ReadPage: func(page uint64, buf []byte) error {
		ref, isStored := m.Find(page)
		if !isStored {
			clear(buf)
			return nil
		}

		if err := m.ReadPage(ref, buf); err != nil {
			return err
		}
		if memstore.HashPage(buf) != m.Hash(ref) {
			return m.DamagedPage(m.Layers[ref.Layer], ref.Position)
		}
		return nil
	}}
}

// FromView returns the canisters of a state machine's state.
func FromView(v *fsm.StateView) (canisters []Canister) {
	for _, part := range v.Head().Canisters {
		k, _ := v.Canister(part.ID)
		code, _ := v.Memory(k.Code)
		memory, _ := v.Memory(k.Memory)
		canisters = append(canisters, Canister{Name: k.Name, Hash: k.Module, Version: k.Version,
			Code: machineMemory(v.Page, code), CodeBytes: k.CodeBytes, Memory: machineMemory(v.Page, memory)})
	}
	return canisters
}

// FromExplorer returns the canisters of an Explorer's current state.
func FromExplorer(e *fsm.Explorer) (canisters []Canister) {
	for _, k := range e.Canisters(nil) {
		if k.Module == nil {
			continue
		}
		memory, code, codeBytes := e.Memories(k.ID)
		canisters = append(canisters, Canister{Name: k.Name, Hash: k.Module.Program.Hash, Version: k.Version,
			Code: machineMemory(e.Page, code), CodeBytes: codeBytes, Memory: machineMemory(e.Page, memory)})
	}
	return canisters
}

// Named returns the canister with a name, or nil.
func Named(canisters []Canister, name string) *Canister {
	for i := range canisters {
		if canisters[i].Name == name {
			return &canisters[i]
		}
	}
	return nil
}

// machineMemory returns a memory of a running state machine, whose pages read returns.
func machineMemory(read func(memstore.Version, uint64) ([]byte, error), m memstore.Version) gostate.Memory {
	return gostate.Memory{Pages: uint64(m.Size), ReadPage: func(page uint64, buf []byte) error {
		contents, err := read(m, page)
		clear(buf[copy(buf, contents):]) // a zero page has no contents
		return err
	}}
}
