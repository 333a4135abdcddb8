package datadir

import (
	"path/filepath"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// BestQuarantined describes the quarantine folder of the data directory dir whose data is the most up to date, by Raft
// term and index. It returns nil if no such folder is readable.
func BestQuarantined(dir string) *wire.FolderReport {
	folders := fsutil.Glob(dir, QuarantineDir, "*")
	var furthest *wire.FolderReport
	for _, folder := range folders {
		r := Extent(folder)
		if r.Index > 0 && (furthest == nil || r.Compare(*furthest) > 0) {
			furthest = &r
		}
	}
	return furthest
}

// Extent returns the index and term of the last entry up to which a data directory's state can be rebuilt, from its
// newest checkpoint and the intact log entries that follow. It writes nothing.
func Extent(folder string) wire.FolderReport {
	r := wire.FolderReport{Folder: folder}
	checkpoints := fsutil.Glob(folder, CheckpointsDir, layout.CheckpointPrefix+"*")
	for _, path := range checkpoints {
		c, err := snapshot.OpenDir(path)
		if err != nil {
			// Skip a checkpoint that cannot be opened, as cluster import does.
			continue
		}
		if at := (wire.FolderReport{Folder: folder, Term: c.Term, Index: c.Index}); at.Compare(r) > 0 {
			r = at
		}
		_ = c.Close() // it was only read
	}
	// The error is ignored: it only says why the log ends there.
	if last, _ := logstore.Reach(filepath.Join(folder, RaftFile), r.Index); last.Index > 0 {
		r.Term, r.Index = last.Term, last.Index
	}
	return r
}
