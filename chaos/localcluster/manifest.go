package localcluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// MaxReplicas is the largest number of replicas that a manifest may list.
const MaxReplicas = history.MaxReplicas

// Manifest is the content of cluster.json: the cluster's identity and members.
type Manifest struct {
	// Format is the version of the folder's layout.
	Format int `json:"format"`
	// ClusterID keeps replicas of different clusters apart.
	ClusterID string   `json:"cluster_id"`
	Nodes     []Member `json:"nodes"`
}

// Member is one replica of a cluster: its name and its addresses (host:port).
type Member struct {
	ID   string `json:"id"`
	Raft string `json:"raft"`
	HTTP string `json:"http"`
}

// Validate reports all problems of the manifest.
func (m Manifest) Validate() error {
	if err := replicadir.CheckClusterFormat(m.Format); err != nil {
		return err
	}

	var errs []error
	if m.ClusterID == "" {
		errs = append(errs, errors.New("cluster_id is empty"))
	}
	if len(m.Nodes) < 1 || len(m.Nodes) > MaxReplicas {
		errs = append(errs, fmt.Errorf("it lists %d nodes, 1 to %d are possible", len(m.Nodes), MaxReplicas))
	}
	seen := map[string]bool{}
	for _, n := range m.Nodes {
		if n.ID == "" || n.ID != filepath.Base(n.ID) || n.ID == layout.LogsDir || strings.HasPrefix(n.ID, ".") {
			errs = append(errs, fmt.Errorf("node name %q cannot be the name of a folder", n.ID))
		}
		for _, s := range []string{n.ID, n.Raft, n.HTTP} {
			if s == "" || seen[s] {
				errs = append(errs, fmt.Errorf("node %q: %q is empty or used twice", n.ID, s))
			}
			seen[s] = true
		}
	}
	return errors.Join(errs...)
}

// readManifest reads and checks a cluster.json.
func readManifest(path string) (*Manifest, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.Size() > maxManifestSize {
		return nil, fmt.Errorf("%s is %d bytes long: it is corrupt", layout.ClusterFile, info.Size())
	}
	if _, err := replicadir.ReadCluster(filepath.Dir(path)); err != nil {
		return nil, err
	}

	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	m := new(Manifest)
	if err := json.NewDecoder(bytes.NewReader(data)).Decode(m); err != nil {
		return nil, fmt.Errorf("%s is corrupt or is not a cluster manifest: %w", layout.ClusterFile, err)
	}
	if err := m.Validate(); err != nil {
		return nil, fmt.Errorf("%s cannot be used: %w", layout.ClusterFile, err)
	}
	return m, nil
}

// CheckVersions returns a *snapshot.VersionError if cluster.json or a replica's data has an unsupported version. It
// does not modify the directory.
func CheckVersions(dir string) error {
	m, err := readManifest(filepath.Join(dir, layout.ClusterFile))
	if snapshot.IsOtherVersion(err) {
		return err
	}
	if err != nil {
		return nil // OpenFolder reports other errors
	}
	for _, n := range m.Nodes {
		if err := node.CheckVersions(filepath.Join(dir, n.ID)); err != nil {
			return fmt.Errorf("replica %s: %w", n.ID, err)
		}
	}
	return nil
}

// SetManifest validates m and durably writes it to cluster.json.
func (f *Folder) SetManifest(m Manifest) error {
	if err := m.Validate(); err != nil {
		return fmt.Errorf("%w %s: %w", ErrFolder, f.name, err)
	}
	data, err := json.MarshalIndent(m, "", "  ")
	if err == nil {
		err = fsutil.WriteFile(filepath.Join(f.Path, layout.ClusterFile), append(data, '\n'), 0o600)
	}
	if err != nil {
		return fmt.Errorf("%w %s: %w", ErrFolder, f.name, err)
	}
	f.Manifest = &m
	return nil
}
