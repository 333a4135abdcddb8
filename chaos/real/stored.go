package real

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// corruption records which of a replica's files faults have corrupted, so that only those are exempt from checks. It is
// guarded by member.mu until the replica is closed.
type corruption struct {
	// replacedLogs is the result of countReplacedLogs when the log was corrupted. It is valid only if member.corruptLog
	// is set.
	replacedLogs int
	// files holds the digests of corrupted checkpoint files, which later checkpoints may share. quarantined is the log
	// index of the newest checkpoint that the replica has quarantined. Both fields are valid only if
	// member.corruptCheckpoint is set.
	files       map[fileDigest]bool
	quarantined uint64
}

type fileDigest [sha256.Size]byte

// recordCorruption records that a fault of the given kind has corrupted the replica's file at path.
func (m *member) recordCorruption(kind plan.Kind, path string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &m.corruption
	if kind == plan.CorruptLog {
		m.corruptLog.Store(true)
		c.replacedLogs = countReplacedLogs(m.dir)
		return nil
	}
	if !m.corruptCheckpoint.Swap(true) || c.files == nil {
		c.files, c.quarantined = map[fileDigest]bool{}, 0
	}
	digest, err := digestFile(path)
	c.files[digest] = true
	return err
}

func (m *member) hasCorruptedLog() bool {
	return m.corruptLog.Load() && countReplacedLogs(m.dir) <= m.corruption.replacedLogs
}

// countReplacedLogs returns the number of logs in a replica's quarantine. It leaves out the current log, which is
// linked there while a quarantine is under way.
func countReplacedLogs(dir string) (n int) {
	current, _ := os.Stat(filepath.Join(dir, replay.LogFile)) // it may be missing
	for _, path := range fsutil.Glob(dir, layout.QuarantineDir, "*", replay.LogFile) {
		if info, err := os.Stat(path); err == nil && !os.SameFile(info, current) {
			n++
		}
	}
	return n
}

// storedLog summarizes the log file of a stopped replica.
type storedLog struct {
	// err is the reason why the file is missing or unusable as a whole. Only corrupted and replaced are then set.
	err       error
	corrupted bool // see member.hasCorruptedLog
	replaced  int  // see countReplacedLogs

	first, last, term uint64 // first and last index, and the current term
	vote              vote
	terms             map[uint64]uint64 // by index, of the readable entries
	contentErr        error             // for the first entry or value that is unreadable
}

// vote is a replica's last vote.
type vote struct {
	term      uint64
	candidate string
}

func (m *member) readLog() storedLog {
	l := storedLog{corrupted: m.hasCorruptedLog(), replaced: countReplacedLogs(m.dir), terms: map[uint64]uint64{}}
	store, err := logstore.Read(filepath.Join(m.dir, replay.LogFile))
	if l.err = err; err != nil {
		return l
	}
	defer store.Close()
	l.first, l.last, l.err = replicadir.Ends(store)
	if l.err == nil {
		l.readEntries(raftguard.CheckedLog(store))
		l.readVote(raftguard.StrictStable(store))
	}
	return l
}

func (l *storedLog) readEntries(log raft.LogStore) {
	for i := max(l.first, 1); i <= l.last; i++ {
		var entry raft.Log
		if err := log.GetLog(i, &entry); err == nil {
			l.terms[i] = entry.Term
		} else if l.contentErr == nil {
			l.contentErr = err
		}
	}
}

func (l *storedLog) readVote(stable raft.StableStore) {
	v, err := logstore.ReadVote(stable)
	l.term, l.vote = raftguard.KnownTerm(stable), vote{v.Term, v.Candidate}
	l.contentErr = cmp.Or(l.contentErr, err)
}

// missing reports whether there is no log file.
func (l *storedLog) missing() bool { return errors.Is(l.err, fs.ErrNotExist) }

// checkValid returns an error if the log file exists and is invalid, although no fault has corrupted it.
func (l *storedLog) checkValid() error {
	if l.missing() || l.corrupted {
		return nil
	}
	return cmp.Or(l.err, l.contentErr)
}

// listCheckpoints returns the folders of the replica's checkpoints, and the log index up to which they cover the log. A
// checkpoint that a fault has corrupted still counts after its quarantine.
func (m *member) listCheckpoints() (folders []string, covered uint64, err error) {
	dir := filepath.Join(m.dir, layout.CheckpointsDir)
	if folders, err = replay.ListCheckpoints(dir); len(folders) > 0 {
		newest, _ := layout.ParseCheckpoint(filepath.Base(folders[len(folders)-1]))
		covered = newest.Index
	}
	if !m.corruptCheckpoint.Load() {
		return folders, covered, err
	}
	_, quarantined, _ := layout.Checkpoints(dir) // the same error as above
	for _, c := range quarantined {
		m.corruption.quarantined = max(m.corruption.quarantined, c.Index)
	}
	return folders, max(covered, m.corruption.quarantined), err
}

// storedCheckpoint summarizes a published checkpoint. The zero value is a valid one.
type storedCheckpoint struct {
	err       error                 // the reason why it is invalid
	files     map[string]fileDigest // by name
	corrupted bool                  // a fault explains err
}

func (m *member) readCheckpoint(folder string) (c storedCheckpoint) {
	if _, c.err = snapshot.Verify(folder, fsm.Hashing()); c.err == nil {
		return c
	}
	entries, err := os.ReadDir(folder)
	c.files = map[string]fileDigest{}
	for _, e := range entries {
		if err == nil {
			c.files[e.Name()], err = digestFile(filepath.Join(folder, e.Name()))
		}
	}
	if err != nil {
		return storedCheckpoint{err: err}
	}
	// A power loss may undo a quarantine, even after the replica has begun to delete the quarantined files.
	name, _ := layout.ParseCheckpoint(filepath.Base(folder))
	c.corrupted = name.Index <= m.corruption.quarantined || m.corruptPage.Load()
	for _, digest := range c.files {
		c.corrupted = c.corrupted || m.corruption.files[digest]
	}
	c.corrupted = c.corrupted && m.corruptCheckpoint.Load()
	return c
}

func digestFile(path string) (fileDigest, error) {
	f, err := os.Open(path)
	if err != nil {
		return fileDigest{}, err
	}
	defer f.Close()
	h := sha256.New()
	_, err = io.Copy(h, f)
	return fileDigest(h.Sum(nil)), err
}

// stored summarizes the files of a stopped replica, for comparing them before and after a power loss.
type stored struct {
	log         storedLog
	checkpoints map[string]storedCheckpoint // by the name of the folder
	covered     uint64                      // see member.listCheckpoints
	// metaErr says why node.json is missing or invalid, and listErr why the checkpoints cannot be listed.
	metaErr, listErr error
}

func (m *member) readStored() stored {
	s := stored{log: m.readLog(), checkpoints: map[string]storedCheckpoint{}}
	meta, err := os.ReadFile(filepath.Join(m.dir, layout.MetaFile))
	if s.metaErr = err; err == nil && !json.Valid(meta) {
		s.metaErr = errors.New("node.json is corrupt")
	}
	var folders []string
	folders, s.covered, s.listErr = m.listCheckpoints()
	for _, folder := range folders {
		s.checkpoints[filepath.Base(folder)] = m.readCheckpoint(folder)
	}
	return s
}

// checkValid returns an error if a file is unreadable or invalid although no fault has corrupted it.
func (s *stored) checkValid() error {
	if s.listErr != nil {
		return s.listErr
	}
	if s.metaErr != nil && !errors.Is(s.metaErr, fs.ErrNotExist) {
		return s.metaErr
	}
	for _, name := range slices.Sorted(maps.Keys(s.checkpoints)) {
		if c := s.checkpoints[name]; c.err != nil && !c.corrupted {
			return fmt.Errorf("%s: %w", name, c.err)
		}
	}
	return s.log.checkValid()
}
