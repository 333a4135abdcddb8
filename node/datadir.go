package node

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
	identityFile   = "node.json"
	lockFile       = "lock"
	raftFile       = "raft.db"
	checkpointsDir = "checkpoints"
	modulesDir     = "modules"
	evidenceDir    = "evidence"
	joiningFile    = "joining"
	setAsideDir    = "set-aside"

	// joiningNew is what node.json says of a new folder, joiningStrictly what it and joiningFile say after a log was set aside.
	joiningNew      = "new"
	joiningStrictly = "set aside\n"
)

// identity is node.json.
type identity struct {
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

// dataDir is a data folder that this process has locked.
type dataDir struct {
	path string
	lock *os.File

	// mu guards own, which is what node.json says.
	mu  sync.Mutex
	own identity
}

// record changes what node.json says. What it said stays if that fails.
func (d *dataDir) record(change func(*identity)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := d.own
	if change(&next); reflect.DeepEqual(next, d.own) {
		return nil
	}
	text, err := json.Marshal(next)
	if err != nil {
		return err
	}
	if err := writeFileSynced(d.file(identityFile), append(text, '\n')); err != nil {
		return err
	}
	d.own = next
	return nil
}

func (d *dataDir) says() identity {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.own
}

// errLocked is what lockFolder finds: another process uses the folder.
var errLocked = errors.New("the folder is locked")

// openDataDir locks the folder and checks that it belongs to this node, or makes it this node's.
func openDataDir(path string, want identity) (*dataDir, error) {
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
	d := &dataDir{path: abs, lock: lock}
	if err := d.claim(want); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return d, nil
}

func (d *dataDir) claim(want identity) error {
	err := lockFolder(d.lock)
	if err == errLocked {
		return &DataDirError{d.path, "is in use by another process: stop that node, or name another folder"}
	}
	if err != nil {
		return fmt.Errorf("lock data folder %s: %w", d.path, err)
	}
	text, err := os.ReadFile(d.file(identityFile))
	if errors.Is(err, fs.ErrNotExist) {
		return d.found(want)
	}
	if err != nil {
		return fmt.Errorf("read identity: %w", err)
	}
	return d.compare(text, want)
}

// found makes an empty folder this node's.
func (d *dataDir) found(want identity) error {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return fmt.Errorf("read data folder: %w", err)
	}
	for _, e := range entries {
		switch e.Name() {
		case lockFile, joiningFile, joiningFile + ".new", identityFile + ".new":
		default:
			return &DataDirError{d.path, fmt.Sprintf("holds %s and no %s: it is no node's folder; name an empty one", e.Name(), identityFile)}
		}
	}
	if err := writeFileSynced(d.file(joiningFile), nil); err != nil {
		return err
	}
	want.Joining = joiningNew
	return d.record(func(i *identity) { *i = want })
}

func (d *dataDir) compare(text []byte, want identity) error {
	var have identity
	if err := json.Unmarshal(text, &have); err != nil {
		return &DataDirError{d.path, fmt.Sprintf("has a damaged %s (%v): restore that file or start with an empty folder", identityFile, err)}
	}
	if err := checkFormat(d.path, have.Format); err != nil {
		return err
	}
	d.own = have
	switch {
	case have.Node == want.Node && have.Cluster != want.Cluster && have.Joining == joiningNew && !have.Identity.Known():
		// It was never of a cluster, and holds no message: the name was mistyped.
		return d.record(func(i *identity) { i.Cluster = want.Cluster })
	case have.Cluster != want.Cluster:
		return &DataDirError{d.path, fmt.Sprintf("belongs to cluster %q, this node is of cluster %q: start it as one of cluster %q if you want these data, or name another folder", have.Cluster, want.Cluster, have.Cluster)}
	case have.Node != want.Node:
		return &DataDirError{d.path, fmt.Sprintf("belongs to node %q, this is node %q: name another folder", have.Node, want.Node)}
	}
	return nil
}

func (d *dataDir) file(elem ...string) string {
	return filepath.Join(append([]string{d.path}, elem...)...)
}

// Joining implements Marker. A folder of release 5eaa3a7 says it by the file alone.
func (d *dataDir) Joining() (bool, error) {
	_, err := os.Stat(d.file(joiningFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("look for %s: %w", joiningFile, err)
	}
	return err == nil || d.says().Joining != "", nil
}

// Strictly implements strictMarker.
func (d *dataDir) Strictly() (bool, error) {
	text, err := os.ReadFile(d.file(joiningFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("read %s: %w", joiningFile, err)
	}
	return len(text) > 0 || d.says().Joining == joiningStrictly, nil
}

// JoinStrictly notes that the folder is, or was, of a cluster with a history.
func (d *dataDir) JoinStrictly() error {
	if err := d.record(func(i *identity) { i.Joining = joiningStrictly }); err != nil {
		return err
	}
	return writeFileSynced(d.file(joiningFile), []byte(joiningStrictly))
}

// Joined implements Marker.
func (d *dataDir) Joined() error {
	if err := os.Remove(d.file(joiningFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return d.record(func(i *identity) { i.Joining = "" })
}

// Identity implements identityKeeper.
func (d *dataDir) Identity() (link.Identity, error) { return d.says().Identity, nil }

// Belong implements identityKeeper.
func (d *dataDir) Belong(to link.Identity) error {
	return d.record(func(i *identity) { i.Identity = to })
}

// Roster implements rosterKeeper.
func (d *dataDir) Roster() []byte { return d.says().Roster }

// KeepRoster implements rosterKeeper.
func (d *dataDir) KeepRoster(text []byte) error {
	return d.record(func(i *identity) { i.Roster, i.Format = text, max(i.Format, dataFormat) })
}

// String implements Marker.
func (d *dataDir) String() string { return d.file(joiningFile) }

// close unlocks the folder.
func (d *dataDir) close() error { return d.lock.Close() }

// writeFileSynced makes a file appear under its name only when it is whole and on disk.
func writeFileSynced(path string, content []byte) error {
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
