package offline

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
)

// importState imports a checkpoint as a cluster of one replica, and compares the state. An import must succeed after a
// failed one and after a killed one, and must refuse to overwrite a replica's folder.
func (o *operator) importState(c *replicaCopy) error {
	name := c.original.of.Name
	to := node.Founding{DataDir: filepath.Join(o.Scratch, "imported"), ClusterID: o.Cluster, ID: name,
		Members: []string{name}}
	cutOff := func(data []byte) []byte { return data[:len(data)-1] }
	if err := withFile(filepath.Join(c.checkpoint, "table"), cutOff, func() error {
		return foundBy("import", o.importTo(to, c.checkpoint))
	}); err != nil {
		return fmt.Errorf("a checkpoint with a truncated table: %w", err)
	}
	if err := o.importTo(to, c.checkpoint); err != nil {
		return err
	}
	if err := refuses(to.DataDir, isFolderError, func() error { return o.importTo(to, c.checkpoint) }); err != nil {
		return fmt.Errorf("an import over a replica's folder: %w", err)
	}
	// An import that is killed before its last rename leaves the metadata in its temporary folder.
	temporary := filepath.Join(to.DataDir, "importing-1")
	if err := errors.Join(os.Mkdir(temporary, 0o700),
		os.Rename(filepath.Join(to.DataDir, layout.MetaFile), filepath.Join(temporary, layout.MetaFile))); err != nil {
		return err
	}
	if err := o.importTo(to, c.checkpoint); err != nil {
		return fmt.Errorf("an import after a killed one: %w", err)
	}
	imported, err := replay.ListCheckpoints(filepath.Join(to.DataDir, layout.CheckpointsDir))
	if err != nil || len(imported) != 1 {
		return errors.Join(fmt.Errorf("the import has %d checkpoints, want 1", len(imported)), err)
	}
	if err := o.sameState(imported[0], c.original); err != nil {
		return fmt.Errorf("the imported checkpoint: %w", err)
	}
	return o.startImported(to)
}

// startImported starts an imported single replica twice: with an unknown peer, and with a zeroed log. Each start
// must fail and advise "cluster import". The checkpoints must stay, since they are the only copy of the state.
func (o *operator) startImported(imported node.Founding) error {
	dir := imported.DataDir
	kept := filepath.Join(dir, layout.CheckpointsDir)
	advises := func(err error) bool { return strings.Contains(err.Error(), "cluster import ") }
	startWith := func(others ...string) func() error {
		return func() error {
			return o.startAs(node.Config{ID: imported.ID, ClusterID: o.Cluster, DataDir: dir}, others)
		}
	}
	if err := refuses(kept, advises, startWith("stranger")); err != nil {
		return fmt.Errorf("a start with other members: %w", err)
	}
	if err := os.WriteFile(filepath.Join(dir, replay.LogFile), make([]byte, 16<<10), 0o600); err != nil {
		return err
	}
	if err := refuses(kept, advises, startWith()); err != nil {
		return fmt.Errorf("a start of a single replica with a zeroed log: %w", err)
	}
	return nil
}
