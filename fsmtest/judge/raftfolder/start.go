package raftfolder

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// checkStart notes why raft.NewRaft would fail although each file is valid, apart from the gaps that findTail reports.
// Snapshots without a log are a backup, which may have any layout.
func (n *Node) checkStart() error {
	if s := n.Newest(); s != nil && n.HasLog() {
		n.checkNewest(s)
	}

	for next := n.Tail.First(); n.Tail != nil && next <= n.Tail.Last(); {
		entries, err := n.Tail.Read(next, n.Tail.Last())
		if err != nil {
			return err
		}
		for _, e := range entries {
			hasPeers := e.Type == raft.LogAddPeerDeprecated || e.Type == raft.LogRemovePeerDeprecated
			if hasPeers && !arePeers(e.Data) {
				n.cannotStart(n.Log.Path, fmt.Sprintf("the peers in entry %d do not decode", e.Index))
				return nil
			}
		}
		next += uint64(len(entries))
	}
	return nil
}

// HasLog reports whether the node has a valid log, which may be empty.
func (n *Node) HasLog() bool { return n.Log != nil || n.hasEmptyLog }

// noteUnverified takes the folder of a snapshot without a checksum. In FileSnapshotStore's layout, raft would list it
// and fail to open it, even if the log is complete.
func (n *Node) noteUnverified(dir string) {
	_, err := os.Stat(filepath.Join(dir, stateFile))
	if err == nil && n.HasLog() && filepath.Base(filepath.Dir(dir)) == "snapshots" {
		n.Doubts = append(n.Doubts, dir+" has no checksum (CRC), so raft cannot start from it with FileSnapshotStore")
	}
}

// checkNewest follows FileSnapshotStore, which lists the folders in "snapshots", and opens each by the ID in it.
func (n *Node) checkNewest(s *Snapshot) {
	hasID := func(t *Snapshot) bool { return filepath.Base(t.Dir) == s.ID && t.Index == s.Index }
	isNeeded := n.Log == nil || n.Log.Reach(0) < n.Log.Last()

	switch listed := n.isListed(s); {
	case !listed && isNeeded:
		n.Doubts = append(n.Doubts, fmt.Sprintf("raft needs %s to start, but finds only the folders in a folder named "+
			"snapshots, and no links", s.Dir))
	case !listed: // raft replays the whole log
	case !slices.ContainsFunc(n.Snapshots, hasID):
		n.cannotStart(s.Dir, "the folder's name must be the ID in its "+metaFile)
	case s.Version == 0 && !arePeers(s.Peers):
		n.cannotStart(s.Dir, "the peers in its "+metaFile+" do not decode")
	}
}

// isListed reports whether FileSnapshotStore would list a snapshot. The store's own folder may be a link.
func (n *Node) isListed(s *Snapshot) bool {
	if info, err := os.Lstat(s.folder); err == nil && info.Mode()&fs.ModeSymlink != 0 {
		return false
	}

	homes := []string{n.Dir}
	if n.Log != nil { // raft-wal has a folder of its own
		homes = append(homes, filepath.Dir(n.Log.file), filepath.Dir(filepath.Dir(n.Log.file)))
	}
	store := filepath.Dir(s.folder)
	isHome := func(dir string) bool { return fsutil.IsSameFile(store, filepath.Join(dir, "snapshots")) }
	return filepath.Base(store) == "snapshots" || slices.ContainsFunc(homes, isHome)
}

func (n *Node) cannotStart(path, reason string) {
	n.Corruptions = append(n.Corruptions, fmt.Sprintf("raft cannot start from %s: %s", path, reason))
}

// arePeers reports whether data has members in the format of raft's early protocols.
func arePeers(data []byte) bool {
	return codec.NewDecoderBytes(data, &codec.MsgpackHandle{}).Decode(new([][]byte)) == nil
}
