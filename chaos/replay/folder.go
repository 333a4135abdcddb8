package replay

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
)

// LogFile is the name of a replica's log.
const LogFile = layout.LogFile

// ErrInUse marks a folder that a running replica uses, and ErrNoReplica a folder that is not a replica's.
var ErrInUse, ErrNoReplica = replicadir.ErrInUse, replicadir.ErrNoReplica

// Folder is the data directory of a stopped replica, opened read-only. The replica cannot start until Close.
type Folder = replicadir.Folder

// OpenFolder opens a replica's data directory. It fails if the directory is in use (ErrInUse), is not a replica's
// (ErrNoReplica), is corrupt, or has another format version (*snapshot.VersionError).
func OpenFolder(path string) (*Folder, error) { return replicadir.Open(path) }

// ListCheckpoints returns the checkpoint directories in dir, oldest first, without those that a merge has superseded.
func ListCheckpoints(dir string) ([]string, error) { return replicadir.ListCheckpoints(dir) }

// LostLogs returns the replica directories, among dir and its direct subdirectories, that had a log and have none now.
func LostLogs(dir string) (lost []string) {
	entries, _ := replicadir.List(dir) // reading the state reports the error
	for _, e := range entries {
		if e.HasLostLog {
			lost = append(lost, e.Path)
		}
	}
	return lost
}

// CanVote reports whether a replica's directory has a log, and the replica has caught up since it last lost its data.
func CanVote(folder string) bool { return replicadir.HasJoined(folder) && layout.Has(folder, LogFile) }

// Furthest returns the replica directory under dir whose log is the most up to date by Raft's rule, or "" if there is
// none. If dir is itself a replica's directory, it returns dir. Running replicas and unreadable logs are skipped.
func Furthest(dir string) string {
	if _, err := os.Stat(filepath.Join(dir, LogFile)); !errors.Is(err, fs.ErrNotExist) {
		return dir
	}
	var furthest node.FolderReport
	for _, path := range replicadir.WithLog(dir) {
		f, _, err := replicadir.Salvage(path)
		if err != nil {
			continue
		}
		var entry raft.Log
		if last, err := f.Log.LastIndex(); err == nil && f.Log.GetLog(last, &entry) == nil {
			if at := (node.FolderReport{Folder: path, Term: entry.Term, Index: entry.Index}); at.Compare(furthest) > 0 {
				furthest = at
			}
		}
		_ = f.Close() // it was only read
	}
	return furthest.Folder
}

// Rescued is the newest state that a stopped replica's folder holds.
type Rescued struct {
	// Checkpoint is the directory of a checkpoint with the rescued state: one of the replica's own, or a new one if
	// rounds were replayed.
	Checkpoint string
	// From is the checkpoint that the rescue started from, or FromEmpty. Rounds is the number of rounds replayed after
	// it.
	From   string
	Rounds uint64
	// Lost describes the part of the log that could not be read, or is "" if nothing was lost.
	Lost string
	// Corrupt describes the corruption for which newer checkpoints were skipped, or is "". No data is lost by that,
	// because their rounds are replayed from the log.
	Corrupt string
	// Differs is the first round whose recomputed root differs from the cluster's, or 0 if there is none.
	Differs fsm.RoundNumber
}

// Rescue replays the log after the newest valid checkpoint in a replica's directory, as far as it is readable, and
// writes the result as a checkpoint under scratch. It includes trailing rounds that may be uncommitted, since a client
// may have seen their results. It does not modify the directory. A corrupt checkpoint is skipped only if the
// log can rebuild it. An error matching ErrInUse or ErrNoReplica means that there is no log to read.
func Rescue(folder, scratch string) (r Rescued, err error) { return RescueTo(folder, scratch, 0) }

// RescueTo is like Rescue, but stops after the given round; 0 means no limit. It fails if the folder's checkpoints and
// log do not reach that round.
func RescueTo(folder, scratch string, to fsm.RoundNumber) (r Rescued, err error) {
	s, err := timeline.Salvage(folder, uint64(to))
	if err != nil {
		return r, err
	}
	runner := timeline.Runner{Scratch: filepath.Join(scratch, "rescued"), Rescues: true, Progress: func(string) {}}
	defer runner.Close()
	b, err := runner.Rebuild(context.Background(), s.Timeline, s.Round)
	if err := errors.Join(err, s.Close()); err != nil {
		return r, err
	}

	r = Rescued{Checkpoint: b.State.Checkpoint, From: b.From.Name, Rounds: b.State.Round - b.From.Round, Lost: s.Lost}
	if b.Corruption != nil {
		r.Corrupt = b.Corruption.Error()
	}
	if b.Mismatch != nil && b.Mismatch.Round < s.Round { // only a round beyond the rescue attests its last root
		r.Differs = fsm.RoundNumber(b.Mismatch.Round)
	}
	return r, nil
}
