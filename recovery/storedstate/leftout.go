package storedstate

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
)

// noteLogs notes the logs that cannot be read to their end. Applying the log that was taken has reported its own loss.
func (f *finder) noteLogs(taken candidate) {
	for _, c := range f.candidates {
		if c.unread != nil {
			f.damaged[c.folder] = true
		}
		if c.unread != nil && (c.folder != taken.folder || !taken.isLog()) {
			f.noteCorrupt("not included: the log of %s after entry %d: %v", c.folder, c.index, c.unread)
		}
	}
}

// noteRivals notes the folders that may hold writes which the taken state lacks: those of another cluster, and those
// that reach a higher index in an older term.
func (f *finder) noteRivals(taken candidate, own, foreign []candidate) {
	noted := map[string]bool{}
	for _, c := range foreign {
		if c.index > 0 && !noted[c.folder] {
			noted[c.folder] = true
			f.Omits.Unread = true
			f.note("not included: %s belongs to another cluster than %s; to take its state, name it instead",
				c.name(), taken.name())
		}
	}
	for _, c := range own {
		if c.term < taken.term && c.index > taken.index && !noted[c.folder] {
			noted[c.folder] = true
			f.note("not included: %s reaches entry %d in the older term %d, and %s entry %d in term %d; "+
				"to take its state, name it instead", c.name(), c.index, c.term, taken.name(), taken.index, taken.term)
		}
	}
}

// noteDiverged notes if at least half of the replicas have diverged, and the taken one has not. A leader with a wrong
// state stops its followers, and so tends to have the longest log.
func (f *finder) noteDiverged(taken candidate, own []candidate) {
	var folders, diverged []string
	for _, c := range own {
		if slices.Contains(folders, c.folder) {
			continue
		}
		folders = append(folders, c.folder)
		if len(fsutil.Glob(c.folder, layout.EvidenceDir, "*")) > 0 {
			diverged = append(diverged, c.folder)
		}
	}

	if 2*len(diverged) >= len(folders) && !slices.Contains(diverged, taken.folder) {
		f.note("%s may have a wrong state: %s diverged from the leader; to take the newest of their states, name %s "+
			"instead", taken.folder, strings.Join(diverged, ", "), diverged[0])
	}
}

// noteQuarantined notes a folder's quarantined data if it is newer than the taken state, or holds committed entries
// that the cluster has lost. Quarantined data is never taken unless the user names it.
func (f *finder) noteQuarantined(folder string, taken candidate) {
	_, checkpoints, _ := checkpointsOf(folder) // survey has noted the error
	for _, path := range checkpoints {
		if c, _ := layout.ParseQuarantined(filepath.Base(path)); c.Index > taken.index {
			f.Omits.Lost = true
			f.noteCorrupt("not included: %s, which its replica has quarantined as corrupt", path)
		}
	}
	for _, dir := range fsutil.Glob(folder, layout.QuarantineDir, "*") {
		var inner finder
		_ = inner.surveyFolder(dir) // corruption is expected here
		if slices.ContainsFunc(inner.candidates, func(c candidate) bool { return c.compare(taken.position) > 0 }) {
			f.Omits.Unread = true
			f.noteCorrupt("not included: the quarantined %s, which is newer; to take its state, name it instead", dir)
		} else if layout.Has(dir, layout.LostCommitsFile) {
			f.Omits.Lost = true
			f.note("not included: the quarantined %s, with committed entries that the cluster has lost", dir)
		}
	}
}

// noteCommitted notes the folders of the taken state's cluster that prove an entry committed which that state lacks.
func (f *finder) noteCommitted(taken candidate, folders []replicadir.Entry, foreign []candidate) {
	for _, e := range folders {
		isForeign := slices.ContainsFunc(foreign, func(c candidate) bool { return c.folder == e.Path })
		if isForeign || slices.Contains(f.running, e.Path) {
			continue
		}

		// Even a corrupt checkpoint proves, by its name, that its entries were committed.
		committed := node.StoredCommit(e.Path)
		checkpoints, _, _ := layout.Checkpoints(filepath.Join(e.Path, layout.CheckpointsDir)) // survey has noted errors
		loose, _, _ := layout.Checkpoints(e.Path)
		for _, c := range append(checkpoints, loose...) {
			if c.Index > max(committed.Index, taken.index) {
				committed = raftguard.Position{Index: c.Index, Term: c.Term}
			}
		}

		if !taken.includes(committed) {
			f.Omits.Lost = true
			f.noteCorrupt("not included: log entry %d of term %d, which %s knows as committed", committed.Index,
				committed.Term, e.Path)
		}
	}
}

// includes reports whether c has an entry, as far as its log can show that. A leader that was elected by a folder from
// an older copy has other entries at the same indexes.
func (c candidate) includes(p raftguard.Position) bool {
	if p.Index == 0 || p.Index > c.index || !c.isLog() {
		return p.Index <= c.index
	}
	folder, err := replicadir.Open(c.folder)
	if err != nil {
		return true
	}
	defer folder.Close()

	var entry raft.Log
	return folder.Log.GetLog(p.Index, &entry) != nil || entry.Term == p.Term
}

// noteMissing notes the members without any state, if those and the damaged ones are a majority. Only a majority can
// have acknowledged a write that the other logs lack.
func (f *finder) noteMissing(source string, cluster replicadir.Cluster, folders []replicadir.Entry, own []candidate) {
	members := map[string]bool{}
	for _, e := range folders {
		if e.IsReplica {
			members[e.Path] = true
		}
	}

	var missing []string
	doubtful := maps.Clone(f.damaged)
	for _, member := range cluster.Nodes {
		folder := filepath.Join(source, member.ID)
		members[folder] = true
		hasState := slices.ContainsFunc(own, func(c candidate) bool { return c.folder == folder && c.index > 0 })
		if !hasState && !slices.Contains(f.running, folder) {
			missing = append(missing, member.ID)
			doubtful[folder] = true
		}
	}

	if 2*len(doubtful) <= len(members) {
		return
	}
	f.Omits.Lost = true
	if len(missing) > 0 {
		f.note("%s has no state of %s: writes that the others lack may have been acknowledged",
			source, strings.Join(missing, ", "))
	}
}

// noteLogAbove notes the later rounds of a replica whose folder of checkpoints is the source.
func (f *finder) noteLogAbove(source string, taken candidate) {
	replica, name := filepath.Split(filepath.Clean(source))
	replica = filepath.Clean(replica)
	if name != layout.CheckpointsDir || !layout.Has(replica, layout.LogFile) {
		return
	}
	if rounds, err := roundsAfter(replica, taken.index); rounds > 0 || err != nil {
		f.Omits.Unread = true
		f.note("not included: the log of %s; to take its state, name it instead", replica)
	}
}
