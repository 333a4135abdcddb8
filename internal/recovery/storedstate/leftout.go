package storedstate

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/internal/recovery/replicadir"
)

// noteLogs notes the logs that cannot be read to their end. Applying the log that was taken has reported its own loss.
func (f *finder) noteLogs(taken candidate) {
	for _, c := range f.candidates {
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
			f.noteCorrupt("not included: %s, which its replica has quarantined as corrupt", path)
		}
	}
	for _, dir := range fsutil.Glob(folder, layout.QuarantineDir, "*") {
		var inner finder
		_ = inner.surveyFolder(dir) // corruption is expected here
		if slices.ContainsFunc(inner.candidates, func(c candidate) bool { return c.compare(taken.position) > 0 }) {
			f.noteCorrupt("not included: the quarantined %s, which is newer; to take its state, name it instead", dir)
		} else if layout.Has(dir, layout.LostCommitsFile) {
			f.note("not included: the quarantined %s, with committed entries that the cluster has lost", dir)
		}
	}
}

// noteMissing notes the members without any state if they are a majority, which can acknowledge a write without the
// others.
func (f *finder) noteMissing(source string, cluster replicadir.Cluster, own []candidate) {
	var missing []string
	for _, member := range cluster.Nodes {
		folder := filepath.Join(source, member.ID)
		if !slices.Contains(f.running, folder) &&
			!slices.ContainsFunc(own, func(c candidate) bool { return c.folder == folder && c.index > 0 }) {
			missing = append(missing, member.ID)
		}
	}
	if 2*len(missing) > len(cluster.Nodes) {
		f.note("%s has no state of %s: writes that only they had acknowledged are left out",
			source, strings.Join(missing, ", "))
	}
}
