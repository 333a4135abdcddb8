package replay

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/internal/replica/logstore"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/logfile"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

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
// may have seen their results. It does not modify the directory. An error matching ErrInUse or ErrNoReplica means that
// there is no log to read.
func Rescue(folder, scratch string) (r Rescued, err error) { return RescueTo(folder, scratch, 0) }

// RescueTo is like Rescue, but stops after the given round; 0 means no limit. It fails if the folder's checkpoints and
// log do not reach that round.
func RescueTo(folder, scratch string, to fsm.RoundNumber) (r Rescued, err error) {
	f, err := OpenFolder(folder)
	var corruption *logfile.DamageError
	if errors.As(err, &corruption) {
		if f, err = openFolder(folder, logstore.Salvage); errors.As(err, &corruption) && to == 0 {
			return withoutLog(folder, err)
		}
	}
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	s, err := openSource(&Config{Log: f.Log, Checkpoints: f.Checkpoints, To: to})
	if err != nil {
		return r, err
	}
	defer s.close()
	if corrupt := s.skipCorrupt(); corrupt != nil {
		defer func() { r.Corrupt = corrupt.Error() }()
	}
	if to > 0 {
		return s.rescueRound(scratch)
	}
	at := s.newest()
	r = Rescued{Checkpoint: at.path, From: at.name}
	if corruption != nil {
		r.Lost = fmt.Sprintf("log entries after %d, if there were any: %v", max(s.last, at.index), corruption)
	}
	switch {
	case s.last <= at.index:
	case s.first > at.index+1 && at.path == "":
		return r, fmt.Errorf("%w: it begins at entry %d, and no checkpoint in %s can be read", ErrStart, s.first, folder)
	case s.first > at.index+1:
		r.Lost = fmt.Sprintf("log entries %d to %d are missing, so the later ones cannot be used", at.index+1,
			s.first-1)
	default:
		err = r.repeat(s, at, scratch)
	}
	if err == nil && r.Checkpoint == "" {
		err = fmt.Errorf("%w: %s holds no round", ErrStart, folder)
	}
	return r, err
}

// skipCorrupt verifies the checkpoint that a rescue would start from. If it is corrupt, and the log can rebuild it from
// an older state, skipCorrupt marks it as unusable and goes on to the next older one. It returns the errors of the
// marked checkpoints.
func (s *source) skipCorrupt() (corrupt error) {
	var usable []int
	for i, c := range s.checkpoints {
		if c.err == nil && (s.cfg.To == 0 || c.Round <= uint64(s.cfg.To)) {
			usable = append(usable, i)
		}
	}
	for n := len(usable) - 1; n >= 0; n-- {
		c, older := s.checkpoints[usable[n]], uint64(0)
		if n > 0 {
			older = s.checkpoints[usable[n-1]].Index
		}
		if s.first > older+1 || s.last < c.Index {
			break
		}
		_, err := snapshot.Verify(c.path, fsm.Hashing())
		if !snapshot.IsDamage(err) {
			break
		}
		c.err, corrupt = err, errors.Join(corrupt, err)
	}
	return corrupt
}

// rescueRound returns the state after round Config.To.
func (s *source) rescueRound(scratch string) (Rescued, error) {
	to, at, round := uint64(s.cfg.To), start{name: FromEmpty}, uint64(0)
	for _, c := range s.checkpoints {
		if c.err == nil && c.Round <= to {
			at, round = start{name: c.path, path: c.path, index: c.Index}, c.Round
		}
	}
	r := Rescued{Checkpoint: at.path, From: at.name}
	if round < to && s.first > at.index+1 {
		return r, fmt.Errorf("round %d is no longer kept%s", to, s.oldestKept())
	}
	if round < to {
		if err := r.repeat(s, at, scratch); err != nil {
			return r, err
		}
	}
	if round += r.Rounds; round < to {
		return r, fmt.Errorf("round %d was not reached: %s", to,
			cmp.Or(r.Lost, fmt.Sprintf("the log ends with round %d", round)))
	}
	return r, nil
}

// oldestKept returns a suffix for an error message that names the oldest checkpoint round from which the log continues,
// or "" if there is none.
func (s *source) oldestKept() string {
	for _, c := range s.checkpoints {
		if c.err == nil && s.first <= c.Index+1 {
			return fmt.Sprintf(": the log continues from round %d. With an older backup, "+
				"cluster import --from may reach further", c.Round)
		}
	}
	return ""
}

// withoutLog returns the newest valid checkpoint of a directory whose log file is corrupt.
func withoutLog(folder string, reason error) (Rescued, error) {
	paths, err := ListCheckpoints(filepath.Join(folder, layout.CheckpointsDir))
	if err != nil {
		return Rescued{}, err
	}
	s, err := openSource(&Config{Log: raft.NewInmemStore(), Checkpoints: paths})
	if err != nil {
		return Rescued{}, err
	}
	at := s.newest()
	if at.path == "" {
		return Rescued{}, fmt.Errorf("%w, and there is no valid checkpoint", reason)
	}
	return Rescued{Checkpoint: at.path, From: at.name, Lost: fmt.Sprintf("what followed in the log: %v", reason)}, nil
}

// newest returns the newest valid checkpoint, or else the empty state.
func (s *source) newest() start {
	at := start{name: FromEmpty}
	for _, c := range s.checkpoints {
		if c.err == nil {
			at = start{name: c.path, path: c.path, index: c.Index}
		}
	}
	return at
}

// repeat replays the log from the state at, up to Config.To or the first unreadable entry, and writes the result as a
// checkpoint. It writes none if there was no round.
func (r *Rescued) repeat(s *source, at start, scratch string) (err error) {
	m, err := s.subject(at)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.Close()) }()
	last, roots := uint64(0), map[fsm.RoundNumber]pagetrie.Hash{}
	for index := at.index + 1; index <= s.last; index++ {
		round, err := s.round(index)
		if err != nil {
			r.Lost = fmt.Sprintf("log entries %d to %d: %v", index, s.last, err)
			break
		}
		if round == nil {
			continue
		}
		attested := round.Attested
		if own, known := roots[attested.Round]; known && own != attested.Root && r.Differs == 0 {
			r.Differs = attested.Round
		}
		round.Attested = fsm.Attestation{} // a mismatch would stop the machine
		result, err := m.ApplyRound(index, round)
		if err != nil {
			return fmt.Errorf("replay log entry %d: %w", index, err)
		}
		roots[result.Round] = result.Root
		last = index
		if r.Rounds++; result.Round == s.cfg.To {
			break
		}
	}
	if r.Rounds == 0 {
		return nil
	}
	r.Checkpoint, err = WriteCheckpoint(m, filepath.Join(scratch, "rescued"), last)
	return err
}

// Furthest returns the replica directory under dir whose log is the most up to date by Raft's rule, or "" if there is
// none. If dir is itself a replica's directory, it returns dir. Running replicas and unreadable logs are skipped.
func Furthest(dir string) string {
	if _, err := os.Stat(filepath.Join(dir, LogFile)); !errors.Is(err, fs.ErrNotExist) {
		return dir
	}
	logs := fsutil.Glob(dir, "*", LogFile)
	var furthest node.FolderReport
	for _, path := range logs {
		f, err := openFolder(filepath.Dir(path), logstore.Salvage)
		if err != nil {
			continue
		}
		var entry raft.Log
		if last, err := f.Log.LastIndex(); err == nil && f.Log.GetLog(last, &entry) == nil {
			if at := (node.FolderReport{Folder: f.Path, Term: entry.Term, Index: entry.Index}); at.Compare(furthest) > 0 {
				furthest = at
			}
		}
		_ = f.Close() // it was only read
	}
	return furthest.Folder
}
