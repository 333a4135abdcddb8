package main

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lockstep-raft/lockstep/internal/dev/raftfiles"
)

// scriptRaftFolder returns "raftfolder DIR STATE ENTRY…": writes a node's log, and a snapshot at its end.
func scriptRaftFolder(t *testing.T) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, neg bool, args []string) {
		if neg || len(args) < 3 {
			ts.Fatalf("usage: raftfolder DIR STATE ENTRY…")
		}
		dir, entries := ts.MkAbs(args[0]), args[2:]
		for i, data := range entries {
			raftfiles.Append(t, dir, raftfiles.Command(uint64(i+1), 2, data))
		}
		raftfiles.Snapshot(t, dir, raftfiles.Command(uint64(len(entries)), 2, ""), []byte(args[1]))
	}
}
