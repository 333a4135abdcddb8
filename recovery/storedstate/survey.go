package storedstate

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// survey collects the candidates of all folders at or in source, and returns those folders. It fails if source is a
// single replica's folder whose log cannot be opened; in a cluster's folder, that is only noted.
func (f *finder) survey(source string) ([]replicadir.Entry, error) {
	folders, err := replicadir.List(source)
	if err != nil {
		return nil, err
	}
	for _, e := range folders {
		if e.HasLostLog {
			f.damaged[e.Path] = true
			f.noteCorrupt("%s has lost its %s; not included: the log of %[1]s after its newest checkpoint",
				e.Path, layout.LogFile)
		}
	}

	for _, e := range folders {
		folder := e.Path
		err := f.surveyFolder(folder)
		switch {
		case err == nil:
		case errors.Is(err, replicadir.ErrInUse) && (folder != source || !f.needsLog()):
			f.running = append(f.running, folder)
			f.Omits.InUse = true
			f.note("%s is in use: the rounds after its newest checkpoint cannot be read", folder)
		case folder != source:
			f.damaged[folder] = true
			f.noteCorrupt("not included: the log of %s: %v", folder, err)
		case snapshot.IsOtherVersion(err):
			return nil, fmt.Errorf("%w: to use a checkpoint without the log that follows it, name one of %s", err,
				filepath.Join(folder, layout.CheckpointsDir))
		default:
			return nil, err
		}
	}

	if !slices.ContainsFunc(folders, isReplica) {
		// Loose checkpoints may be from before and after a restore, which keeps the index and resets the term.
		for i := range f.candidates {
			f.candidates[i].term = 0
		}
	}
	return folders, nil
}

func isReplica(e replicadir.Entry) bool { return e.IsReplica }

// surveyFolder adds the candidates of one folder. Its log comes first, so that it wins against an equal checkpoint: a
// log can replace a checkpoint that turns out to be corrupt. An error says why the log is not a candidate.
func (f *finder) surveyFolder(folder string) error {
	paths, _, err := checkpointsOf(folder)
	if err != nil {
		return err
	}
	found := f.openCheckpoints(paths)
	if layout.Has(folder, layout.LogFile) {
		var log candidate
		if log, err = surveyLog(folder, found); err == nil {
			found = slices.Insert(found, 0, log)
		}
	}
	id := readClusterID(folder)
	for _, c := range found {
		name := cmp.Or(id.name, c.cluster.name)
		c.folder, c.cluster = folder, id
		c.cluster.name = name
		f.candidates = append(f.candidates, c)
	}
	return err
}

// surveyLog returns the candidate for a stopped replica's log. checkpoints are the folder's, newest first.
func surveyLog(replica string, checkpoints []candidate) (log candidate, err error) {
	folder, corruption, err := replicadir.Salvage(replica)
	if err != nil {
		return log, err
	}
	defer folder.Close()

	isOwn := func(c candidate) bool { return slices.Contains(folder.Checkpoints, c.checkpoint) }
	if i := slices.IndexFunc(checkpoints, isOwn); i >= 0 {
		log.position, log.cluster = checkpoints[i].position, checkpoints[i].cluster
	}
	last, err := logstore.Reach(filepath.Join(replica, layout.LogFile), log.index)
	if last.Index > 0 {
		log.position = position{term: last.Term, index: last.Index}
	}
	log.unread = cmp.Or(corruption, err)
	return log, nil
}
