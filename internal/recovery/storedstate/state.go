package storedstate

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// State describes the checkpoint that Open made.
type State struct {
	// Source is the path given to Open, or /dev/stdin for "-".
	Source string
	// Found.Checkpoint is an absolute path below the scratch folder.
	Found
	// Round is the newest round in the state. Index, Root and Time are that round's log index, root and timestamp.
	Round, Index uint64
	Root         pagetrie.Hash
	Time         time.Time
	// Bytes is the size of the checkpoint's files, and MemoryBytes that of the memories with their zero pages.
	Bytes, MemoryBytes uint64
	// Voters is the number of voting members that the source recorded last, or 0 if it recorded none.
	Voters int
	// Contents describes what the state holds: its canisters, client sessions and limits.
	Contents *fsm.Contents
}

// describe fills in the fields that come from the checkpoint.
func (s *State) describe() (err error) {
	c, err := snapshot.OpenDir(s.Checkpoint)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	if s.Contents, err = fsm.ReadContents(c); err != nil {
		return err
	}
	s.Round, s.Index, s.Root, s.Time = c.Round, c.Index, c.Root, time.Unix(0, s.Contents.Time).UTC()
	s.Bytes = c.Inspect().Bytes
	for _, m := range c.Memories {
		s.MemoryBytes += m.Size * snapshot.PageSize
	}
	if s.Voters == 0 {
		s.Voters = voters(c.Configuration)
	}
	return nil
}

// Start converts s to a workload.State, from which a drill or a chaos run can start.
func (s *State) Start() *workload.State {
	start := &workload.State{Checkpoint: s.Checkpoint, Round: s.Round, Index: s.Index, Root: s.Root, Time: s.Time,
		Bytes: s.Bytes, MemoryBytes: s.MemoryBytes}
	for _, k := range s.Contents.Canisters {
		if k.Life != fsm.Running {
			start.Stopped = append(start.Stopped, k.Name)
		}
	}
	return start
}

func voters(c raft.Configuration) (n int) {
	for _, server := range c.Servers {
		if server.Suffrage == raft.Voter {
			n++
		}
	}
	return n
}

// Modules returns the module of each canister, in the order of Contents.Canisters. It compiles nothing.
func (s *State) Modules() (modules []workload.Module, err error) {
	c, err := snapshot.OpenDir(s.Checkpoint)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	for _, k := range s.Contents.Canisters {
		wasm, err := readCode(c, k)
		if err != nil {
			return nil, fmt.Errorf("read the module of canister %s: %w", k.Name, err)
		}
		m, err := workload.InstalledModule(k, wasm)
		if err != nil {
			return nil, fmt.Errorf("module of canister %s: %w", k.Name, err)
		}
		modules = append(modules, m)
	}
	return modules, nil
}

func readCode(c *snapshot.Checkpoint, k fsm.CanisterContents) ([]byte, error) {
	memory := c.Memory(k.Code)
	if memory == nil || k.CodeBytes > fsm.MaxModuleBytes {
		return nil, fmt.Errorf("the checkpoint has no module of %d bytes named %s", k.CodeBytes, k.Code)
	}
	pages := (k.CodeBytes + snapshot.PageSize - 1) / snapshot.PageSize
	code := make([]byte, pages*snapshot.PageSize)
	for page, at := range memory.Pages() {
		if page >= pages {
			break
		}
		if err := memory.ReadPage(at, code[page*snapshot.PageSize:][:snapshot.PageSize]); err != nil {
			return nil, err
		}
	}
	return code[:k.CodeBytes], nil
}
