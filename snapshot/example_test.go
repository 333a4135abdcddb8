package snapshot_test

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// A leader writes a checkpoint and streams it to a follower, which verifies it on arrival.
func Example() {
	dir, err := os.MkdirTemp("", "checkpoints")
	check(err)
	defer os.RemoveAll(dir)
	hashing := snapshot.Hashing{Page: func(page []byte) pagetrie.Hash { return sha256.Sum256(page) }}
	leader, err := snapshot.OpenStore(snapshot.Config{Dir: filepath.Join(dir, "leader"), Hashing: hashing})
	check(err)
	defer leader.Close()
	follower, err := snapshot.OpenStore(snapshot.Config{Dir: filepath.Join(dir, "follower"), Hashing: hashing})
	check(err)
	defer follower.Close()

	const index, term = 42, 3
	table := []byte("balance=100") // large state belongs in State.Memories
	sink, err := leader.Create(raft.SnapshotVersionMax, index, term, raft.Configuration{}, 1, nil)
	check(err)
	check(sink.(*snapshot.Sink).WriteState(snapshot.State{Round: 40, Root: sha256.Sum256(table), Table: table}))
	check(sink.Close())

	meta, stream, err := leader.Open(sink.ID())
	check(err)
	defer stream.Close()
	sink, err = follower.Create(meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	check(err)
	_, err = io.Copy(sink, stream)
	check(err)
	check(sink.Close())

	checkpoint, err := follower.OpenCheckpoint(sink.ID())
	check(err)
	defer checkpoint.Close()
	fmt.Printf("round %d: %s\n", checkpoint.Manifest.Round, checkpoint.Table)
	// Output: round 40: balance=100
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
