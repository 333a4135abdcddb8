package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// Quarantine moves the log and the checkpoints into a new directory below QuarantineDir, and returns its path. It sets
// the joining marker first and moves the log after the checkpoints, so that the next start repeats an interrupted
// quarantine. If reason is a *raftguard.LostCommitError, LostCommits reports the new directory.
func (d *Dir) Quarantine(kind logstore.Kind, reason error) (string, error) {
	where := d.File(QuarantineDir, time.Now().UTC().Format("20060102T150405.000000000Z"))
	if err := mkdirSynced(where); err != nil {
		return "", err
	}
	lost, isLostByCluster := errors.AsType[*raftguard.LostCommitError](reason)
	if isLostByCluster {
		if err := WriteFileSynced(filepath.Join(where, layout.LostCommitsFile), []byte(lost.Error()+"\n")); err != nil {
			return "", err
		}
	}
	if err := d.JoinStrictly(); err != nil {
		return "", err
	}
	if err := d.moveTo(where, CheckpointsDir); err != nil {
		return "", err
	}
	if err := d.quarantineLog(where, kind, reason); err != nil {
		return "", err
	}

	// The commit hint says what the quarantined log should have, and what the replica must receive before it serves
	// again. But no leader will send entries that the cluster has lost.
	hint, err := os.ReadFile(d.File(CommitFile))
	if err != nil || isLostByCluster {
		return where, d.moveTo(where, CommitFile)
	}
	return where, WriteFileSynced(filepath.Join(where, CommitFile), hint)
}

// quarantineLog moves the log file to a folder. If its term is readable and up to date, an empty log with that term
// replaces it in one rename, so that no crash loses the term.
func (d *Dir) quarantineLog(where string, kind logstore.Kind, reason error) error {
	path, next := d.File(RaftFile), d.File(RaftFile+".next")
	term := readableTerm(path)
	if _, isOutdated := errors.AsType[*raftguard.OutdatedLogError](reason); term == 0 || isOutdated {
		return d.moveTo(where, RaftFile)
	}
	if err := d.RaiseFormat(); err != nil {
		return err
	}
	if err := createLogWithTerm(next, kind, term); err != nil {
		return err
	}
	kept := filepath.Join(where, RaftFile)
	if os.Link(path, kept) != nil {
		// Without hard links, a crash here loses the term. The replica then asks the other voters for it.
		if err := os.Rename(path, kept); err != nil {
			return err
		}
	}
	if err := fsutil.SyncDir(where); err != nil {
		return err
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	return fsutil.SyncDir(d.Path)
}

// readableTerm returns the Raft term stored in a log file, or 0 if it cannot be read. A file with a corrupt structure
// counts as unreadable, because a term that can still be found in it may not be the newest.
func readableTerm(path string) uint64 {
	log, err := logstore.Read(path)
	if err != nil {
		return 0
	}
	defer log.Close()
	return raftguard.KnownTerm(raftguard.StrictStable(log))
}

func createLogWithTerm(path string, kind logstore.Kind, term uint64) error {
	if err := os.RemoveAll(path); err != nil { // left by a crash
		return err
	}
	log, err := logstore.Open(path, kind)
	if err != nil {
		return err
	}
	return errors.Join(raftguard.RestoreTerm(raftguard.StrictStable(log), term), log.Close())
}

// moveTo moves a file of the data folder, if it exists, to another folder.
func (d *Dir) moveTo(folder, name string) error {
	if err := os.Rename(d.File(name), filepath.Join(folder, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return fsutil.SyncDir(d.Path)
}
