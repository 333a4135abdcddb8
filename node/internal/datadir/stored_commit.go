package datadir

import (
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/raftguard"
)

// StoredCommit returns the newest entry that the replica in a folder knew to be committed, or zero if it has no record.
// It writes nothing.
func StoredCommit(folder string) raftguard.Position {
	file, err := os.Open(filepath.Join(folder, CommitFile))
	if err != nil {
		return raftguard.Position{}
	}
	defer file.Close()
	return (&CommitHint{file: file}).Load()
}
