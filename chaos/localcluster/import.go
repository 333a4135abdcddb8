package localcluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
)

// ImportCluster creates a cluster in a new or empty directory, with all replicas starting from the checkpoint. The
// manifest is written last, and partial results are removed on error.
func ImportCluster(checkpoint, dir string, nodes int) (members []Member, err error) {
	if nodes < 1 || nodes > MaxNodes {
		return nil, fmt.Errorf("%d nodes: a cluster has 1 to %d", nodes, MaxNodes)
	}
	if HasCluster(dir) {
		return nil, fmt.Errorf("%w %s: it holds a cluster already: name a new or an empty one", ErrFolder, dir)
	}
	_, missing := os.Stat(dir)
	folder, err := OpenFolder(dir)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil && errors.Is(missing, os.ErrNotExist) {
			err = errors.Join(err, os.RemoveAll(folder.Path))
		} else if err != nil && folder.Manifest == nil {
			err = errors.Join(err, os.Remove(filepath.Join(folder.Path, layout.LockFile)))
		}
		err = errors.Join(err, folder.Close())
	}()
	m := newManifest(nodes)
	return m.Nodes, folder.importNodes(checkpoint, m)
}

// importNodes makes the replicas' folders, and then the manifest.
func (f *Folder) importNodes(checkpoint string, m *Manifest) error {
	if err := m.AssignPorts(); err != nil {
		return err
	}
	var names []string
	for _, n := range m.Nodes {
		names = append(names, n.ID)
	}
	for _, name := range names {
		bootstrap := node.Founding{DataDir: f.DataPath(name), ClusterID: m.ClusterID, ID: name, Members: names}
		if err := node.Import(bootstrap, checkpoint); err != nil {
			for _, made := range names {
				err = errors.Join(err, os.RemoveAll(f.DataPath(made)))
			}
			return err
		}
	}
	return f.SetManifest(*m)
}
