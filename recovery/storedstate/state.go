package storedstate

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"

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

func voters(c raft.Configuration) (n int) {
	for _, server := range c.Servers {
		if server.Suffrage == raft.Voter {
			n++
		}
	}
	return n
}
