package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/lockstep-raft/lockstep/internal/logstore"
	"github.com/lockstep-raft/lockstep/node/logfile"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// unusable reports whether an opening failed because of what is on the disk, in a way that no other opening can do better.
func unusable(err error) bool {
	var damage *logfile.DamageError
	return errors.As(err, &damage) || raftguard.IsLoss(err)
}

// damagedEntry reports whether a replica ended because its log holds an entry, or a value beside it, that was damaged where it lies. It
// would end again whenever that is read, however often it is started: as a leader, as soon as a follower lags.
func damagedEntry(reason error) bool {
	var entry *raftguard.EntryError
	var value *raftguard.StableError
	return errors.As(reason, &entry) || errors.As(reason, &value)
}

// errNoneRestored marks a failed opening that found damage in every checkpoint that the log joins on to, and has set them aside. The
// next opening sees the others, if there are any.
var errNoneRestored = errors.New("no checkpoint that the log joins on to can be restored")

// asider is a Ground that can put away what a replica cannot use. The next Open then finds only the term, if that
// was readable, and the replica is joining, strictly (joiner).
type asider interface {
	// SetAside says where it has put the log and the checkpoints. Nothing of the ground may be open.
	SetAside() (string, error)
}

// openReplicaOrAside opens a ground. If its log is damaged, or does not join its checkpoints, and other members can send what is
// lost, both are put aside, and the replica starts with nothing.
func openReplicaOrAside(res *resources, ground Ground, after error) (*replica, error) {
	r, err := openReplica(res, ground, after)
	for errors.Is(err, errNoneRestored) { // each time there are fewer
		res.logger.Warn("no checkpoint could be restored; opening without", "err", err)
		r, err = openReplica(res, ground, after)
	}
	if !unusable(err) {
		return r, err
	}
	return openAside(res, ground, err)
}

// openAside puts log and checkpoints aside, for a reason, and opens the ground with nothing.
func openAside(res *resources, ground Ground, reason error) (*replica, error) {
	a, able := ground.(asider)
	if !able || res.peers.alone() {
		return nil, fmt.Errorf("%w; %s", reason, forOne(res.cfg.DataDir, res.cfg.ClusterID, res.cfg.ID))
	}
	where, err := a.SetAside()
	if err != nil {
		return nil, errors.Join(reason, fmt.Errorf("set log and checkpoints aside: %w", err))
	}
	res.logger.Error("log and checkpoints cannot be used and were set aside: this replica votes for nobody until a leader has sent it the state",
		"kept", where, "err", reason)
	r, err := openReplica(res, ground, nil)
	if err == nil {
		r.setAside = fmt.Sprintf("%s: %v", where, reason)
	}
	return r, err
}

// quarantine moves the log and the checkpoints away. A crash in between leaves a folder that is set aside again at the next start: the marker comes
// first, and the log, which shows the gap, last.
func (d *dataDir) quarantine(kind logstore.Kind) (string, error) {
	where := d.file(setAsideDir, time.Now().UTC().Format("20060102T150405.000000000Z"))
	if err := os.MkdirAll(where, 0o755); err != nil {
		return "", err
	}
	if err := d.JoinStrictly(); err != nil {
		return "", err
	}
	if err := d.moveTo(where, checkpointsDir); err != nil {
		return "", err
	}
	return where, d.quarantineLog(where, kind)
}

// quarantineLog moves the log file to a folder. If its term is readable, an empty log with that term replaces it in one
// rename, so that no crash loses the term.
func (d *dataDir) quarantineLog(where string, kind logstore.Kind) error {
	path, next := d.file(raftFile), d.file(raftFile+".next")
	term := readableTerm(path)
	if term == 0 {
		return d.moveTo(where, raftFile)
	}
	if kind == logstore.WAL {
		if err := d.raise(dataFormat); err != nil {
			return err
		}
	}
	if err := createLogWithTerm(next, kind, term); err != nil {
		return err
	}
	kept := filepath.Join(where, raftFile)
	if os.Link(path, kept) != nil {
		// Without hard links, a crash here loses the term. The replica then asks the other voters for it.
		if err := os.Rename(path, kept); err != nil {
			return err
		}
	}
	if err := errors.Join(syncDir(where), syncDir(filepath.Dir(where))); err != nil {
		return err
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	return syncDir(d.path)
}

// readableTerm returns the term in a log file, or 0. A file with a corrupt structure has none: a term that can still be
// found in it may not be the newest.
func readableTerm(path string) uint64 {
	log, err := logstore.Read(path)
	if err != nil {
		return 0
	}
	defer log.Close()
	return raftguard.KnownTerm(raftguard.CheckedStable(log))
}

func createLogWithTerm(path string, kind logstore.Kind, term uint64) error {
	if err := os.RemoveAll(path); err != nil { // left by a crash
		return err
	}
	log, err := logstore.Open(path, kind)
	if err != nil {
		return err
	}
	return errors.Join(raftguard.RestoreTerm(raftguard.CheckedStable(log), term), log.Close())
}

// moveTo moves a file of the data folder, if it exists, to another folder.
func (d *dataDir) moveTo(folder, name string) error {
	if err := os.Rename(d.file(name), filepath.Join(folder, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return syncDir(d.path)
}

// syncDir makes what was renamed in a folder outlast a crash.
func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
