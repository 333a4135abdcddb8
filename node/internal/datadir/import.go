package datadir

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/fsutil"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// importedTerm is the term of a checkpoint that a cluster begins with.
const importedTerm = 1

// ImportConfig describes the replica whose data directory Import creates.
type ImportConfig struct {
	// DataDir must be missing or empty.
	DataDir string
	// ClusterID names the new cluster. Do not reuse the name of a cluster that still has replicas.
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
		errs = append(errs, fmt.Errorf("replica %q is none of the members %q", f.ID, f.Members))
	}
	sorted := slices.Sorted(slices.Values(f.Members))
	if len(slices.Compact(sorted)) != len(f.Members) {
		errs = append(errs, fmt.Errorf("a member is named twice: %q", f.Members))
	}
	entries, err := os.ReadDir(f.DataDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		errs = append(errs, err)
	case len(entries) > 0:
		errs = append(errs, &DataDirError{f.DataDir,
			fmt.Sprintf("holds %s: name a new or an empty one", entries[0].Name())})
	}
	return errors.Join(errs...)
}

// Import creates a data directory from a verified copy of a checkpoint. The directory becomes usable only when it is
// complete, and its replica votes from the start. See node.Import.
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
	err = errors.Join(os.Chmod(made, 0o755), f.fill(made, checkpoint))
	if err == nil {
		err = os.Rename(made, dir)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(made))
	}
	return fsutil.SyncDir(parent)
}

// fillInPlace imports into an existing empty directory, which may be a mount point or have a read-only parent. The
// metadata comes last, since it marks the directory as complete.
func (f *ImportConfig) fillInPlace(dir, checkpoint string) error {
	made, err := os.MkdirTemp(dir, "importing-")
	if err != nil {
		return fmt.Errorf("import checkpoint: %w", err)
	}
	err = f.fill(made, checkpoint)
	for _, name := range []string{CheckpointsDir, MetaFile} {
		if err == nil {
			err = errors.Join(os.Rename(filepath.Join(made, name), filepath.Join(dir, name)), fsutil.SyncDir(dir))
		}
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
		Format: Format, Cluster: f.ClusterID, Node: f.ID, Identity: f.identity(c),
		Members: slices.Sorted(slices.Values(f.Members)),
	})
	if err != nil {
		return err
	}
	return WriteFileSynced(filepath.Join(dir, MetaFile), append(text, '\n'))
}

// identity derives the new cluster's identity. Members are imported independently, so it depends only on their common
// inputs. It differs from the old cluster's even if name and members are the same.
func (f *ImportConfig) identity(c *snapshot.Checkpoint) link.Identity {
	text := fmt.Appendf(nil, "lockstep/imported/1 %q %q %d %d %x",
		f.ClusterID, slices.Sorted(slices.Values(f.Members)), c.Index, c.Round, c.Root)
	sum := sha256.Sum256(text)
	return link.Identity(sum[:len(link.Identity{})]).Of(false)
}
