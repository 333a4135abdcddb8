package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/link"
)

const (
	// Names in a data directory; see package layout.
	MetaFile       = layout.MetaFile
	RaftFile       = layout.LogFile
	CommitFile     = layout.CommitFile
	CheckpointsDir = layout.CheckpointsDir
	ModulesDir     = layout.ModulesDir
	EvidenceDir    = layout.EvidenceDir
	JoiningFile    = layout.JoiningFile
	QuarantineDir  = layout.QuarantineDir

	// Values of Meta.Joining: joiningNew for a new directory, and joiningStrictly after a quarantine. The latter is
	// also written to JoiningFile.
	joiningNew      = "new"
	joiningStrictly = "set aside\n"
)

// Meta is the content of node.json.
type Meta struct {
	Format  int    `json:"format"`
	Cluster string `json:"cluster"`
	Node    string `json:"node"`

	// Identity is the cluster identity, once it is final. It survives a quarantine.
	Identity link.Identity `json:"identity,omitzero"`
	// Members are the initial members. They are recorded at the first start with an existing log.
	Members []string `json:"members,omitempty"`
	// Roster is the encoded raftconfig.AddressBook after a membership change. It survives a quarantine.
	Roster json.RawMessage `json:"roster,omitempty"`
	// Joining is joiningNew or joiningStrictly while a replica that started with empty stores has not caught up, and ""
	// afterwards.
	Joining string `json:"joining,omitempty"`
	// Imported is set in a directory that Import created.
	Imported Imported `json:"imported,omitzero"`
	// Unopened is set in a directory that an earlier release created with Import and that no node has run on yet. Such
	// a directory has a checkpoint but no log, and this flag keeps that from being taken for a deleted log. Open sets
	// the flag if it finds neither a lock file nor a log. The flag is cleared when the log is created.
	Unopened bool `json:"unopened,omitempty"`
}

// Imported describes the state that a restored cluster began with. It is the same for all initial members.
type Imported struct {
	// Origin is the part of the new cluster's identity that all imported replicas share; see link.Identity.Origin.
	Origin link.Identity `json:"origin"`
	// Index is the log index of the checkpoint.
	Index uint64 `json:"index"`
}

// DataDirError reports a data directory that this node must not use.
type DataDirError struct {
	Dir    string
	Reason string
}

func (e *DataDirError) Error() string { return fmt.Sprintf("data folder %s %s", e.Dir, e.Reason) }

// Dir is a data directory that this process has locked.
type Dir struct {
	Path string
	lock *fsutil.Lock

	// mu guards meta.
	mu   sync.Mutex
	meta Meta
}

// update modifies node.json. The cached metadata changes only if the write succeeds.
func (d *Dir) update(change func(*Meta)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := d.meta
	if change(&next); reflect.DeepEqual(next, d.meta) {
		return nil
	}
	text, err := json.Marshal(next)
	if err != nil {
		return err
	}
	if err := WriteFileSynced(d.File(MetaFile), append(text, '\n')); err != nil {
		return err
	}
	d.meta = next
	return nil
}

func (d *Dir) metadata() Meta {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.meta
}

// Open locks a directory and checks that it belongs to the node and cluster that the given Meta names. It initializes a
// missing or empty directory with that Meta.
func Open(path string, want Meta) (*Dir, error) {
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("data folder %s: %w", path, err)
	}
	if err := CheckVersions(abs); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(abs, 0o755); err != nil {
		return nil, fmt.Errorf("create data folder: %w", err)
	}
	untouched := isMissing(filepath.Join(abs, layout.LockFile)) && isMissing(filepath.Join(abs, RaftFile))
	lock, err := fsutil.TryLock(filepath.Join(abs, layout.LockFile), 0o600)
	if errors.Is(err, fsutil.ErrLocked) {
		return nil, &DataDirError{abs, "is in use by another process: stop that node, or name another folder"}
	}
	if err != nil {
		return nil, fmt.Errorf("lock data folder: %w", err)
	}
	d := &Dir{Path: abs, lock: lock}
	if err = d.syncNames(); err == nil {
		err = d.claim(want)
	}
	if meta := d.meta; err == nil && untouched && meta.Joining == "" && meta.Imported == (Imported{}) {
		err = d.update(func(i *Meta) { i.Unopened = true })
	}
	if err != nil {
		if untouched {
			// Remove the lock file that this call created: the next Open would take it as a sign that the log was
			// deleted.
			_ = os.Remove(d.File(layout.LockFile))
		}
		return nil, errors.Join(err, lock.Close())
	}
	return d, nil
}

// MakePrivate closes the directory to other users; see fsutil.MakePrivate. New files in it are private by themselves.
func (d *Dir) MakePrivate() error {
	err := fsutil.MakePrivate(d.Path)

	// The checkpoints may be a link to another disk.
	if checkpoints := d.File(CheckpointsDir); !isMissing(checkpoints) {
		err = errors.Join(err, fsutil.MakePrivate(checkpoints))
	}
	return err
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

func (d *Dir) claim(want Meta) error {
	text, err := os.ReadFile(d.File(MetaFile))
	if errors.Is(err, fs.ErrNotExist) {
		return d.initialize(want)
	}
	if err != nil {
		return fmt.Errorf("read identity: %w", err)
	}
	return d.compare(text, want)
}

// initialize writes the first metadata into an empty directory.
func (d *Dir) initialize(want Meta) error {
	entries, err := os.ReadDir(d.Path)
	if err != nil {
		return fmt.Errorf("read data folder: %w", err)
	}
	hints := []string{CommitFile, layout.DeathsFile}
	for _, e := range entries {
		if !leftByInitialize(e.Name()) && !fsutil.IsClutter(e.Name()) && !slices.Contains(hints, e.Name()) {
			return &DataDirError{d.Path,
				fmt.Sprintf("holds %s and no %s: it is not a node's folder; name an empty one", e.Name(), MetaFile)}
		}
	}

	// Leftover hints may come from another cluster.
	for _, name := range hints {
		if err := os.RemoveAll(d.File(name)); err != nil {
			return err
		}
	}

	if err := WriteFileSynced(d.File(JoiningFile), nil); err != nil {
		return err
	}
	want.Joining = joiningNew
	return d.update(func(i *Meta) { *i = want })
}

// leftByInitialize reports whether a file with this name may be a leftover of an interrupted initialize, so that the
// directory still counts as empty. Release 0.2.0 used the suffix ".new" for temporary files.
func leftByInitialize(name string) bool {
	switch name {
	case layout.LockFile, JoiningFile, JoiningFile + ".new", MetaFile + ".new":
		return true
	}
	return fsutil.IsTemp(name, JoiningFile) || fsutil.IsTemp(name, MetaFile)
}

func (d *Dir) compare(text []byte, want Meta) error {
	var have Meta
	if err := json.Unmarshal(text, &have); err != nil {
		return &DataDirError{d.Path,
			fmt.Sprintf("has a corrupt %s (%v): restore that file or start with an empty folder", MetaFile, err)}
	}
	if err := checkFormat(d.Path, have.Format); err != nil {
		return err
	}
	d.meta = have
	switch {
	case have.Node == want.Node && have.Cluster != want.Cluster && have.Joining == joiningNew &&
		!have.Identity.Known() && have.Imported == Imported{}:
		// The replica never joined a cluster and holds no message, so a mistyped name may be corrected.
		return d.update(func(i *Meta) { i.Cluster = want.Cluster })
	case have.Cluster != want.Cluster:
		return &DataDirError{d.Path,
			fmt.Sprintf("belongs to cluster %q, this node belongs to cluster %q: "+
				"start it as a member of cluster %q to use this data, or name another folder",
				have.Cluster, want.Cluster, have.Cluster)}
	case have.Node != want.Node:
		return &DataDirError{d.Path,
			fmt.Sprintf("belongs to node %q, this is node %q: name another folder", have.Node, want.Node)}
	}
	return nil
}

// File returns a path inside the directory.
func (d *Dir) File(elem ...string) string {
	return filepath.Join(append([]string{d.Path}, elem...)...)
}

// Joining implements raftguard.Marker. It checks JoiningFile as well as node.json, because release 5eaa3a7 recorded the
// joining state only in JoiningFile.
func (d *Dir) Joining() (bool, error) {
	_, err := os.Stat(d.File(JoiningFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("look for %s: %w", JoiningFile, err)
	}
	return err == nil || d.metadata().Joining != "", nil
}

// Strictly reports whether the replica is joining a cluster that is known to have data, and so must not vote at all. It
// is true from a call of JoinStrictly until the next call of Joined.
func (d *Dir) Strictly() (bool, error) {
	text, err := os.ReadFile(d.File(JoiningFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("read %s: %w", JoiningFile, err)
	}
	return len(text) > 0 || d.metadata().Joining == joiningStrictly, nil
}

// JoinStrictly durably records that the replica is joining a cluster that already has data. It then grants no votes
// until it has caught up.
func (d *Dir) JoinStrictly() error {
	if err := d.update(func(i *Meta) { i.Joining = joiningStrictly }); err != nil {
		return err
	}
	return WriteFileSynced(d.File(JoiningFile), []byte(joiningStrictly))
}

// Joined implements raftguard.Marker.
func (d *Dir) Joined() error {
	err := os.Remove(d.File(JoiningFile))
	if err == nil {
		err = fsutil.SyncDir(d.Path) // update syncs only if node.json changes
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return d.update(func(i *Meta) { i.Joining = "" })
}

// Identity returns the stored cluster identity.
func (d *Dir) Identity() (link.Identity, error) { return d.metadata().Identity, nil }

// Origin returns, for a directory that Import created, the provisional cluster identity (see Imported.Origin) and the
// log index of the imported checkpoint. Otherwise it returns zero values.
func (d *Dir) Origin() (link.Identity, uint64) {
	imported := d.metadata().Imported
	return imported.Origin, imported.Index
}

// Belong durably records in node.json the identity of the cluster that this replica belongs to.
func (d *Dir) Belong(to link.Identity) error {
	return d.update(func(i *Meta) { i.Identity = to })
}

// Roster returns the encoded membership that KeepRoster has stored in node.json, or nil.
func (d *Dir) Roster() []byte { return d.metadata().Roster }

// KeepRoster durably stores the cluster's encoded membership in node.json. It is used once the membership has changed
// since bootstrap.
func (d *Dir) KeepRoster(text []byte) error {
	return d.update(func(i *Meta) {
		i.Roster = text
		i.Format = Format
	})
}

// String implements raftguard.Marker. It returns the path of the marker file, for messages to operators.
func (d *Dir) String() string { return d.File(JoiningFile) }

// Close unlocks the directory.
func (d *Dir) Close() error { return d.lock.Close() }

// WriteFileSynced replaces a file of a data directory atomically and durably.
func WriteFileSynced(path string, content []byte) error {
	return fsutil.WriteFile(path, content, 0o600)
}
