package datadir

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// importedTerm is the Raft term of an imported checkpoint.
const importedTerm = 1

// ImportConfig describes the replica whose data directory Import creates.
type ImportConfig struct {
	// DataDir must be missing or empty.
	DataDir string
	// ClusterID names the new cluster. It may be the old cluster's name: the new cluster gets its own cluster identity,
	// so the replicas of the two refuse each other.
	ClusterID string
	// ID names this replica, and Members all replicas, in any order.
	ID      string
	Members []string
}

func (f *ImportConfig) validate() error {
	var errs []error
	for _, name := range append([]string{f.ClusterID}, f.Members...) {
		errs = append(errs, link.ValidateID(name))
	}
	if !slices.Contains(f.Members, f.ID) || f.ID == "" {
		errs = append(errs, fmt.Errorf("replica %q is not among the members %q", f.ID, f.Members))
	}
	sorted := slices.Sorted(slices.Values(f.Members))
	if len(slices.Compact(sorted)) != len(f.Members) {
		errs = append(errs, fmt.Errorf("a member is named twice: %q", f.Members))
	}
	return errors.Join(errs...)
}

// importingPrefix starts the name of the temporary subdirectory that Import uses when it fills an existing directory.
const importingPrefix = "importing-"

// claimEmpty returns an error unless dir is empty, apart from the leftovers of a killed import, which it removes. The
// caller must have locked dir, so that no other import is running.
func (f *ImportConfig) claimEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var left []string
	moved := false // set if a killed import had already moved its checkpoints into dir, but not its metadata
	for _, e := range entries {
		number, ok := strings.CutPrefix(e.Name(), importingPrefix)
		if _, err := strconv.ParseUint(number, 10, 64); ok && err == nil && e.IsDir() {
			left = append(left, e.Name())
			moved = moved || !isMissing(filepath.Join(dir, e.Name(), MetaFile)) &&
				isMissing(filepath.Join(dir, e.Name(), CheckpointsDir))
		}
	}
	if moved {
		left = slices.Insert(left, 0, CheckpointsDir)
	}
	for _, e := range entries {
		if !slices.Contains(left, e.Name()) && !fsutil.IsClutter(e.Name()) {
			return &DataDirError{f.DataDir, fmt.Sprintf("holds %s: name a new or an empty one", e.Name())}
		}
	}
	for _, name := range left {
		// In order: without the temporary directory, the checkpoints would look like those of a replica.
		if err := errors.Join(os.RemoveAll(filepath.Join(dir, name)), fsutil.SyncDir(dir)); err != nil {
			return err
		}
	}
	return nil
}

// Import creates a data directory from a verified copy of a checkpoint. The directory becomes usable only when it is
// complete. Its replica starts in the joining state, like one with empty stores, since the directory may replace a lost
// one. See node.Import.
func Import(f ImportConfig, checkpoint string) error {
	if err := f.validate(); err != nil {
		return fmt.Errorf("import checkpoint %s: %w", checkpoint, err)
	}
	dir, err := filepath.Abs(f.DataDir)
	if err != nil {
		return err
	}
	if _, err := os.Stat(dir); err == nil {
		return f.fillInPlace(dir, checkpoint)
	}
	parent := filepath.Dir(dir)
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return fmt.Errorf("import checkpoint: %w", err)
	}
	made, err := os.MkdirTemp(parent, filepath.Base(dir)+".importing-")
	if err != nil {
		return fmt.Errorf("import checkpoint: %w", err)
	}
	err = f.fill(made, checkpoint)
	if err == nil {
		err = os.Rename(made, dir)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(made))
	}
	return fsutil.SyncParents(dir)
}

// fillInPlace imports into an existing empty directory, which may be a mount point or have a read-only parent. The
// metadata comes last, since it marks the directory as complete.
func (f *ImportConfig) fillInPlace(dir, checkpoint string) error {
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return &DataDirError{f.DataDir, "is a file: name a new or an empty folder"}
	}
	lock, err := fsutil.WaitLockDir(dir)
	if err != nil {
		return fmt.Errorf("import checkpoint: %w", err)
	}
	defer lock.Close()
	if err := f.claimEmpty(dir); err != nil {
		return fmt.Errorf("import checkpoint %s: %w", checkpoint, err)
	}
	made, err := os.MkdirTemp(dir, importingPrefix)
	if err != nil {
		return fmt.Errorf("import checkpoint: %w", err)
	}
	err = f.fill(made, checkpoint)
	for _, name := range []string{CheckpointsDir, MetaFile} {
		if err == nil {
			err = errors.Join(os.Rename(filepath.Join(made, name), filepath.Join(dir, name)), fsutil.SyncDir(dir))
		}
	}
	if err == nil {
		_ = fsutil.MakePrivate(dir) // the new contents are private anyway
	}
	return errors.Join(err, os.RemoveAll(made))
}

// fill writes the checkpoint and the metadata into dir.
func (f *ImportConfig) fill(dir, checkpoint string) error {
	c, err := snapshot.OpenDir(checkpoint)
	if err != nil {
		return fmt.Errorf("import checkpoint: %w", err)
	}
	at := raft.SnapshotMeta{Index: c.Index, Term: importedTerm, ConfigurationIndex: 1}
	if err := c.Close(); err != nil {
		return err
	}
	for _, id := range slices.Sorted(slices.Values(f.Members)) {
		at.Configuration.Servers = append(at.Configuration.Servers,
			raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	store, err := snapshot.OpenStore(snapshot.Config{
		Dir: filepath.Join(dir, CheckpointsDir), Cluster: f.ClusterID, Hashing: fsm.Hashing(),
		Merge: snapshot.MergeWhenAsked,
	})
	if err != nil {
		return err
	}
	_, err = store.Import(checkpoint, at)
	if err := errors.Join(err, store.Close()); err != nil {
		return err
	}
	text, err := json.Marshal(Meta{
		Format: Format, Cluster: f.ClusterID, Node: f.ID, Members: slices.Sorted(slices.Values(f.Members)),
		Joining: joiningNew, Imported: Imported{Origin: f.origin(c), Index: c.Index},
	})
	if err != nil {
		return err
	}
	return WriteFileSynced(filepath.Join(dir, MetaFile), append(text, '\n'))
}

// origin returns the provisional identity of the new cluster. It is derived from a hash of the cluster's name, its
// members and the checkpoint, so every member computes the same value. Earlier releases took 16 bytes of the same hash
// as the final identity of a restored cluster. The provisional identity keeps the last 8 of them, so a member imported
// by this release can still join such a cluster.
func (f *ImportConfig) origin(c *snapshot.Checkpoint) link.Identity {
	text := fmt.Appendf(nil, "lockstep/imported/1 %q %q %d %d %x",
		f.ClusterID, slices.Sorted(slices.Values(f.Members)), c.Index, c.Round, c.Root)
	sum := sha256.Sum256(text)
	return link.Identity(sum[:len(link.Identity{})]).Of(false).Origin()
}
