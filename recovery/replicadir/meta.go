package replicadir

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Meta is the part of node.json that a recovery needs.
type Meta struct {
	// The identities stay text, so that a corrupt one hides no other field.
	Cluster, Node, Identity string
	// Imported describes the backup that a restored replica began with.
	Imported struct {
		Origin string
		Index  uint64
	}
	Joining  string
	Unopened bool

	isValid bool
}

// ReadMeta reads a replica's node.json. Errors are ignored: its state is usable without that file.
func ReadMeta(replica string) (m Meta) {
	text, _ := os.ReadFile(filepath.Join(replica, layout.MetaFile))
	err := json.Unmarshal(text, &m)
	m.isValid = err == nil
	return m
}

// HasJoined reports whether a replica has caught up since it last lost its data.
func HasJoined(replica string) bool {
	m := ReadMeta(replica)
	return m.isValid && m.Joining == "" && !m.Unopened && !layout.Has(replica, layout.JoiningFile)
}

// Cluster is the part of a local cluster's cluster.json that a recovery needs.
type Cluster struct {
	ID    string `json:"cluster_id"`
	Nodes []struct{ ID string }
}

// ReadCluster reads the cluster.json in dir. It fails only with a *snapshot.VersionError: the replicas' states are
// usable without that file.
func ReadCluster(dir string) (c Cluster, _ error) {
	text, _ := os.ReadFile(filepath.Join(dir, layout.ClusterFile))
	_ = json.Unmarshal(text, &c)

	var head struct{ Format int } // other versions may have different fields
	if json.NewDecoder(bytes.NewReader(text)).Decode(&head) == nil && head.Format != layout.ClusterFormat {
		return c, fmt.Errorf("%s cannot be used: %w", layout.ClusterFile, CheckClusterFormat(head.Format))
	}
	return c, nil
}

// CheckClusterFormat returns a *snapshot.VersionError for an unknown version of cluster.json.
func CheckClusterFormat(format int) error {
	if format == layout.ClusterFormat {
		return nil
	}
	return &snapshot.VersionError{What: layout.ClusterFile, Version: uint64(format),
		Known: fmt.Sprintf("version %d", layout.ClusterFormat)}
}
