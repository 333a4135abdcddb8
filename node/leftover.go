package node

import (
	"cmp"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// leftover finds what a replica has set aside that goes furthest, by Raft's order; nil if nothing of it can be used.
func leftover(dir string) *FolderReport {
	folders, _ := filepath.Glob(filepath.Join(dir, setAsideDir, "*")) // the pattern is sound, if the path is
	var furthest *FolderReport
	for _, folder := range folders {
		r := reach(folder)
		if r.Index > 0 && (furthest == nil || r.Compare(*furthest) > 0) {
			furthest = &r
		}
	}
	return furthest
}

// lookAtFolder notes how far the folder goes of a replica that has ended: it may have what no other one has.
func (n *Node) lookAtFolder() {
	if n.dir == nil {
		return
	}
	held := reach(n.cfg.DataDir)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.held = held
}

// Compare says which of two folders goes further: positive for f.
func (f FolderReport) Compare(other FolderReport) int {
	return cmp.Or(cmp.Compare(f.Term, other.Term), cmp.Compare(f.Index, other.Index))
}

// reach is how far checkpoints and log of a folder go together, up to the first entry that cannot be read. Nothing is written.
func reach(folder string) FolderReport {
	r := FolderReport{Folder: folder}
	checkpoints, _ := filepath.Glob(filepath.Join(folder, checkpointsDir, "checkpoint-*")) // as above
	for _, path := range checkpoints {
		c, err := snapshot.OpenDir(path)
		if err != nil {
			continue // import passes it over, too
		}
		if at := (FolderReport{folder, c.Term, c.Index}); at.Compare(r) > 0 {
			r = at
		}
		_ = c.Close() // it was only read
	}
	log, err := logstore.Salvage(filepath.Join(folder, raftFile))
	if err != nil {
		return r
	}
	defer log.Close()
	first, err := log.FirstIndex()
	if err != nil || first == 0 || first > r.Index+1 {
		return r
	}
	checked := raftguard.CheckedLog(log)
	for at := r.Index + 1; ; at++ {
		var entry raft.Log
		if checked.GetLog(at, &entry) != nil {
			return r
		}
		r.Term, r.Index = entry.Term, entry.Index
	}
}
