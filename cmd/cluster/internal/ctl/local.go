package ctl

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// LocalCluster describes the cluster that `cluster up` runs for this user. It is stored in a file in the user's runtime
// directory. The file is locked while the cluster runs. An unlocked file is stale.
type LocalCluster struct {
	PID   int      `json:"pid"`
	Data  string   `json:"data"`
	Nodes []string `json:"nodes"` // client ports
	// Dashboard is the URL of the web page of the first replica that was a member when the cluster started.
	Dashboard string `json:"dashboard,omitempty"`
	// PIDs are the process IDs that the replicas had when the cluster became ready, in the order of Nodes.
	PIDs []int `json:"pids,omitempty"`
	// Faults reports whether the cluster accepts `cluster fault`.
	Faults bool `json:"faults,omitempty"`
}

const LocalName = "cluster.json"

// localFolder returns the directory of the file that describes the user's local cluster (see LocalCluster). It fails
// unless only the user can write to it: anyone else could redirect the user's commands to another address.
func localFolder(create bool) (string, error) {
	dir := filepath.Join(os.TempDir(), "lockstep-"+strconv.Itoa(os.Getuid()))
	if runtime := os.Getenv("XDG_RUNTIME_DIR"); runtime != "" {
		dir = filepath.Join(runtime, "lockstep")
	}
	if create {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return "", err
		}
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return "", err
	}
	if owner, ok := info.Sys().(*syscall.Stat_t); !info.IsDir() || info.Mode().Perm()&0o022 != 0 ||
		ok && int(owner.Uid) != os.Getuid() {
		return "", fmt.Errorf("others can write to %s: remove it, or set XDG_RUNTIME_DIR", dir)
	}
	return dir, nil
}

// LocalPath returns the path of a file that belongs to the user's running cluster, in a directory that only the user
// can write to.
func LocalPath(name string) (string, error) {
	dir, err := localFolder(false)
	return filepath.Join(dir, name), err
}

// ErrNoLocal means that `cluster up` is not running a cluster for this user.
var ErrNoLocal = errors.New("no cluster runs here: start one with cluster up")

// ErrStarting means that the user's cluster is not ready yet. FindLocal may still return its PID.
var ErrStarting = errors.New("the cluster that runs here is starting")

// RunsAlready returns the error for an attempt to start a second local cluster.
func RunsAlready(c LocalCluster) error {
	return fmt.Errorf("a cluster is already running, with the folder %s: stop it with cluster down", c.Data)
}

// FindLocal returns the user's running cluster. The error is ErrNoLocal if there is none, and ErrStarting if it is not
// ready yet.
func FindLocal() (LocalCluster, error) {
	var found LocalCluster
	dir, err := localFolder(false)
	if errors.Is(err, fs.ErrNotExist) {
		return found, ErrNoLocal
	} else if err != nil {
		return found, err
	}
	file, err := os.Open(filepath.Join(dir, LocalName))
	if errors.Is(err, fs.ErrNotExist) {
		return found, ErrNoLocal
	} else if err != nil {
		return found, err
	}
	defer file.Close()
	switch lock, err := fsutil.TryLockShared(file.Name()); {
	case err == nil:
		lock.Close()
		return found, ErrNoLocal
	case errors.Is(err, fs.ErrNotExist):
		return found, ErrNoLocal
	}
	const most = 1 << 16
	if err := json.NewDecoder(io.LimitReader(file, most)).Decode(&found); err != nil || found.PID <= 0 ||
		len(found.Nodes) == 0 {
		return found, ErrStarting
	}
	return found, nil
}

// replicaName matches the names that `cluster up` gives its replicas.
var replicaName = regexp.MustCompile(`^n[1-9]$`)

// ResolveName returns the URL of the local cluster's replica with a name such as n2, and any other text unchanged. It
// resolves no name while NodesVariable selects a cluster, which may have the same names.
func ResolveName(text string) string {
	if !replicaName.MatchString(text) || os.Getenv(NodesVariable) != "" {
		return text
	}
	local, err := FindLocal()
	if i := int(text[1] - '1'); err == nil && i < len(local.Nodes) {
		return "http://" + local.Nodes[i]
	}
	return text
}

// ClaimLocal registers this process as the one that runs the user's local cluster, until it calls release or exits.
// publish stores the cluster's description, which FindLocal then returns.
func ClaimLocal() (publish func(LocalCluster) error, release func(), err error) {
	dir, err := localFolder(true)
	if err != nil {
		return nil, nil, err
	}
	path := filepath.Join(dir, LocalName)
	lock, err := lockLocal(path)
	if err != nil {
		return nil, nil, err
	}
	publish = func(c LocalCluster) error {
		text, err := json.Marshal(c)
		if err == nil {
			err = overwrite(path, text)
		}
		return err
	}
	return publish, func() {
		_, _ = os.Remove(path), os.Remove(dir) // a leftover file is harmless: it is not locked
		lock.Close()
	}, nil
}

// overwrite writes text over the start of a file. It does not truncate, so a concurrent reader never finds it empty.
func overwrite(path string, text []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return errors.Join(err, file.Close())
}

// lockLocal creates and locks the file. It retries, because FindLocal locks the file briefly and a cluster that stops
// removes it.
func lockLocal(path string) (*fsutil.Lock, error) {
	const tries = 50
	for try := 1; ; try++ {
		lock, err := fsutil.TryLock(path, 0o600)
		switch {
		case err == nil && lock.Current():
			return lock, os.Truncate(path, 0)
		case err == nil:
			lock.Close()
		case !errors.Is(err, fsutil.ErrLocked):
			return nil, err
		}
		if other, err := FindLocal(); err == nil {
			return nil, RunsAlready(other)
		}
		if try == tries {
			return nil, errors.New("a cluster is already starting or stopping")
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// LocalEnds waits for the user's cluster to stop, and reports whether it did so in time.
func LocalEnds(within time.Duration) bool {
	for deadline := time.Now().Add(within); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if _, err := FindLocal(); errors.Is(err, ErrNoLocal) {
			return true
		}
	}
	return false
}
