package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"sync"

	"github.com/lockstep-raft/lockstep/node/link"
)

// The layout of a data folder:
//
//	node.json     who the folder belongs to (identity)
//	lock          flock(2) held while a process uses the folder
//	joining       there until the replica of a new folder has caught up (joiner), for people: node.json says it too, and counts
//	raft.db       log, term and vote (package logstore), with a checksum in each entry and value (CheckedLog, CheckedStable)
//	checkpoints/  snapshot.Store
//	modules/      compiled modules (canister.Engine), may be deleted
//	set-aside/    log and checkpoints that did not join, kept as evidence (folderGround.SetAside)
//	evidence/     round-N/report.json for each divergence that was found
const (
	MetaFile       = "node.json"
	lockFile       = "lock"
	RaftFile       = "raft.db"
	CheckpointsDir = "checkpoints"
	ModulesDir     = "modules"
	EvidenceDir    = "evidence"
	JoiningFile    = "joining"
	QuarantineDir  = "set-aside"

	// joiningNew is what node.json says of a new folder, joiningStrictly what it and JoiningFile say after a log was set aside.
	joiningNew      = "new"
	joiningStrictly = "set aside\n"
)

// Meta is node.json.
type Meta struct {
	Format  int    `json:"format"`
	Cluster string `json:"cluster"`
	Node    string `json:"node"`

	// Identity is the cluster's, once this replica knows for certain that it belongs to it. It stays when the log is set aside.
	Identity link.Identity `json:"identity,omitzero"`
	// Members are the names in the log; empty as long as the folder was not started with a log.
	Members []string `json:"members,omitempty"`
	// Roster has the members once they were changed (roster.Book). It stays when the log is set aside.
	Roster json.RawMessage `json:"roster,omitempty"`
	// Joining is joiningNew or joiningStrictly as long as the replica is joining.
	Joining string `json:"joining,omitempty"`
}

// DataDirError reports a data folder that this node must not use.
type DataDirError struct {
	Dir    string
	Reason string
}

func (e *DataDirError) Error() string { return fmt.Sprintf("data folder %s %s", e.Dir, e.Reason) }

// Dir is a data folder that this process has locked.
type Dir struct {
	Path string
	lock *os.File

	// mu guards own, which is what node.json says.
	mu   sync.Mutex
	meta Meta
}

// update changes what node.json says. What it said stays if that fails.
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

// errLocked is what lockFolder finds: another process uses the folder.
var errLocked = errors.New("the folder is locked")

// Open locks the folder and checks that it belongs to this node, or makes it this node's.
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
	lock, err := os.OpenFile(filepath.Join(abs, lockFile), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, fmt.Errorf("lock data folder: %w", err)
	}
	d := &Dir{Path: abs, lock: lock}
	if err := d.claim(want); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return d, nil
}

func (d *Dir) claim(want Meta) error {
	err := lockFolder(d.lock)
	if err == errLocked {
		return &DataDirError{d.Path, "is in use by another process: stop that node, or name another folder"}
	}
	if err != nil {
		return fmt.Errorf("lock data folder %s: %w", d.Path, err)
	}
	text, err := os.ReadFile(d.File(MetaFile))
	if errors.Is(err, fs.ErrNotExist) {
		return d.initialize(want)
	}
	if err != nil {
		return fmt.Errorf("read identity: %w", err)
	}
	return d.compare(text, want)
}

// initialize makes an empty folder this node's.
func (d *Dir) initialize(want Meta) error {
	entries, err := os.ReadDir(d.Path)
	if err != nil {
		return fmt.Errorf("read data folder: %w", err)
	}
	for _, e := range entries {
		switch e.Name() {
		case lockFile, JoiningFile, JoiningFile + ".new", MetaFile + ".new":
		default:
			return &DataDirError{d.Path, fmt.Sprintf("holds %s and no %s: it is no node's folder; name an empty one", e.Name(), MetaFile)}
		}
	}
	if err := WriteFileSynced(d.File(JoiningFile), nil); err != nil {
		return err
	}
	want.Joining = joiningNew
	return d.update(func(i *Meta) { *i = want })
}

func (d *Dir) compare(text []byte, want Meta) error {
	var have Meta
	if err := json.Unmarshal(text, &have); err != nil {
		return &DataDirError{d.Path, fmt.Sprintf("has a damaged %s (%v): restore that file or start with an empty folder", MetaFile, err)}
	}
	if err := checkFormat(d.Path, have.Format); err != nil {
		return err
	}
	d.meta = have
	switch {
	case have.Node == want.Node && have.Cluster != want.Cluster && have.Joining == joiningNew && !have.Identity.Known():
		// It was never of a cluster, and holds no message: the name was mistyped.
		return d.update(func(i *Meta) { i.Cluster = want.Cluster })
	case have.Cluster != want.Cluster:
		return &DataDirError{d.Path, fmt.Sprintf("belongs to cluster %q, this node is of cluster %q: start it as one of cluster %q if you want these data, or name another folder", have.Cluster, want.Cluster, have.Cluster)}
	case have.Node != want.Node:
		return &DataDirError{d.Path, fmt.Sprintf("belongs to node %q, this is node %q: name another folder", have.Node, want.Node)}
	}
	return nil
}

func (d *Dir) File(elem ...string) string {
	return filepath.Join(append([]string{d.Path}, elem...)...)
}

// Joining implements Marker. A folder of release 5eaa3a7 says it by the file alone.
func (d *Dir) Joining() (bool, error) {
	_, err := os.Stat(d.File(JoiningFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("look for %s: %w", JoiningFile, err)
	}
	return err == nil || d.metadata().Joining != "", nil
}

// Strictly implements strictMarker.
func (d *Dir) Strictly() (bool, error) {
	text, err := os.ReadFile(d.File(JoiningFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("read %s: %w", JoiningFile, err)
	}
	return len(text) > 0 || d.metadata().Joining == joiningStrictly, nil
}

// JoinStrictly notes that the folder is, or was, of a cluster with a history.
func (d *Dir) JoinStrictly() error {
	if err := d.update(func(i *Meta) { i.Joining = joiningStrictly }); err != nil {
		return err
	}
	return WriteFileSynced(d.File(JoiningFile), []byte(joiningStrictly))
}

// Joined implements Marker.
func (d *Dir) Joined() error {
	if err := os.Remove(d.File(JoiningFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return d.update(func(i *Meta) { i.Joining = "" })
}

// Identity implements membership.identityStore.
func (d *Dir) Identity() (link.Identity, error) { return d.metadata().Identity, nil }

// Belong implements membership.identityStore.
func (d *Dir) Belong(to link.Identity) error {
	return d.update(func(i *Meta) { i.Identity = to })
}

// Roster implements membership.rosterStore.
func (d *Dir) Roster() []byte { return d.metadata().Roster }

// KeepRoster implements membership.rosterStore.
func (d *Dir) KeepRoster(text []byte) error {
	return d.update(func(i *Meta) { i.Roster, i.Format = text, max(i.Format, Format) })
}

// String implements Marker.
func (d *Dir) String() string { return d.File(JoiningFile) }

// Close unlocks the folder.
func (d *Dir) Close() error { return d.lock.Close() }

// WriteFileSynced makes a file appear under its name only when it is whole and on disk.
func WriteFileSynced(path string, content []byte) error {
	f, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		return err
	}
	return syncDir(filepath.Dir(path))
}

// syncDir makes what was renamed in a folder outlast a crash.
func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
