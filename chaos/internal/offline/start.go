package offline

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// newerVersion is a format version that a later release could write.
const newerVersion = 200

// mistake describes a start of a node that must be refused. Its function try prepares the folder and the configuration,
// calls start, and undoes its changes. The predicate in reported matches the error with which the start must fail.
type mistake struct {
	name     string
	reported func(error) bool
	try      func(c *replicaCopy, config *node.Config, start func() error) error
}

var mistakes = []mistake{
	{"as another node", isFolderError, func(_ *replicaCopy, config *node.Config, start func() error) error {
		config.ID = "stranger"
		return start()
	}},
	{"in another cluster", isFolderError, func(_ *replicaCopy, config *node.Config, start func() error) error {
		config.ClusterID = "stranger"
		return start()
	}},
	{"while the folder is in use", isFolderError, whileLocked},
	{"without node.json", isFolderError, withMeta(func([]byte) []byte { return nil })},
	{"with half of node.json", isFolderError, withMeta(func(text []byte) []byte { return text[:len(text)/2] })},
	{"with a corrupt membership", isFolderError, withMeta(setField("roster", "corrupt"))},
	{"with a newer release's node.json", snapshot.IsOtherVersion, withMeta(setField("format", newerVersion))},
	{"with a newer release's checkpoint", snapshot.IsOtherVersion, withNewerCheckpoint},
	{"with a newer release's round", snapshot.IsOtherVersion, withNewerRound},
}

// startByMistake starts a node on a replica's folder in ways that must be refused. The data must stay where it is:
// a quarantine on every replica, after a downgrade for example, would take the cluster's state away.
func (o *operator) startByMistake(c *replicaCopy) error {
	for _, m := range mistakes {
		config := node.Config{ID: c.original.of.Name, ClusterID: o.Cluster, DataDir: c.dir}
		if err := m.try(c, &config, func() error {
			return refuses(c.dir, m.reported, func() error { return o.startAs(config, []string{"peer"}) })
		}); err != nil {
			return fmt.Errorf("a start %s: %w", m.name, err)
		}
	}
	return nil
}

func isFolderError(err error) bool { return errors.As(err, new(*node.DataDirError)) }

// refuses calls attempt(), which must fail with an error that satisfies the predicate. The names and sizes of the files
// in dir must stay the same, except for the lock file. Otherwise refuses returns an error.
func refuses(dir string, reported func(error) bool, attempt func() error) error {
	before, _, err := fileSizes(dir)
	if err != nil {
		return err
	}
	if err := attempt(); err == nil {
		return errors.New("it is not refused")
	} else if !reported(err) {
		return fmt.Errorf("it fails with the wrong error: %w", err)
	}
	after, _, err := fileSizes(dir)
	delete(before, layout.LockFile)
	if delete(after, layout.LockFile); err == nil && !maps.Equal(before, after) {
		err = errors.New("it is refused, but changes the folder")
	}
	return err
}

// startAs starts a node with the given other members. All get ports that are reserved for this call, so a node that
// does start reaches no other process.
func (o *operator) startAs(c node.Config, others []string) error {
	for _, id := range append([]string{c.ID}, others...) {
		peer := node.Peer{ID: id}
		for _, address := range []*string{&peer.Raft, &peer.HTTP} {
			port, err := node.Reserve()
			if err != nil {
				return err
			}
			defer port.Close()
			*address = port.Addr
		}
		c.Peers = append(c.Peers, peer)
	}
	c.Tracker = memstore.TrackerCompare // it needs no probe of the kernel
	return o.start(c)
}

func start(c node.Config) error {
	n, err := node.Start(c)
	if err == nil {
		_ = n.Stop() // that it has started is the result
	}
	return err
}

func whileLocked(c *replicaCopy, _ *node.Config, start func() error) error {
	lock, err := fsutil.TryLock(filepath.Join(c.dir, layout.LockFile), 0o600)
	if err != nil {
		return err
	}
	return errors.Join(start(), lock.Close())
}

func withMeta(edit func([]byte) []byte) func(*replicaCopy, *node.Config, func() error) error {
	return func(c *replicaCopy, _ *node.Config, start func() error) error {
		return withFile(filepath.Join(c.dir, layout.MetaFile), edit, start)
	}
}

// setField returns an edit that sets a field of a JSON object.
func setField(name string, value any) func([]byte) []byte {
	return func(text []byte) []byte {
		fields := map[string]json.RawMessage{}
		_ = json.Unmarshal(text, &fields) // replay.CanVote has parsed it
		fields[name], _ = json.Marshal(value)
		text, _ = json.Marshal(fields)
		return text
	}
}

func withNewerCheckpoint(c *replicaCopy, _ *node.Config, start func() error) error {
	const versionAt = 8
	return withFile(filepath.Join(c.checkpoint, layout.ManifestFile), func(manifest []byte) []byte {
		manifest[versionAt] = newerVersion
		manifest[len(manifest)-1]++ // with the old checksum, the version would count as corrupt
		return manifest
	}, start)
}

func withNewerRound(c *replicaCopy, _ *node.Config, start func() error) error {
	return withFile(c.log, func(log []byte) []byte { return log }, func() error {
		store, err := logstore.Open(c.log, logstore.KindOf(c.log))
		if err != nil {
			return err
		}
		last, err := store.LastIndex()
		if err == nil {
			err = raftguard.CheckedLog(store).StoreLog(&raft.Log{Index: last + 1, Term: c.original.Term,
				Data: []byte{'L', 'S', 'R', 'D', newerVersion, 0, 0, 0, 0}})
		}
		if err := errors.Join(err, store.Close()); err != nil {
			return err
		}
		return start()
	})
}
