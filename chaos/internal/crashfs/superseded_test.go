package crashfs

import (
	"bytes"
	"crypto/sha256"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

func check(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// filled is a hasher of pages that consist of one byte.
type filled struct{}

func (filled) page(v pagetrie.Value) []byte { return bytes.Repeat([]byte{byte(v)}, snapshot.PageSize) }

func (f filled) HashValue(v pagetrie.Value) pagetrie.Hash { return sha256.Sum256(f.page(v)) }

// writeCheckpoint writes a memory of 40 pages. The first half differs in each round.
func writeCheckpoint(t *testing.T, store *snapshot.Store, round uint64) {
	var trie pagetrie.Map
	for i := range uint64(40) {
		value := 1 + i
		if i < 20 {
			value += 40 * round
		}
		trie = trie.Insert(i, pagetrie.Value(value))
	}
	pages := func(yield func(uint64, snapshot.Page) bool) {
		for i, v := range trie.All() {
			if !yield(i, snapshot.Page{Hash: filled{}.HashValue(v), Bytes: filled{}.page(v)}) {
				return
			}
		}
	}

	sink, err := store.Create(raft.SnapshotVersionMax, round, 1, raft.Configuration{}, 0, nil)
	check(t, err)
	check(t, sink.(*snapshot.Sink).WriteState(snapshot.State{Round: round, Table: []byte("table"),
		Memories: []snapshot.Memory{{Name: "m", Size: 40, Root: trie.Root(filled{}), Pages: pages}}}))
	check(t, sink.Close())
}

// A corrupt page file is called superseded exactly if the checkpoint can still be sent.
func TestSupersededCorruptionLeavesTheStreamValid(t *testing.T) {
	seen := map[bool]int{}
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 1))
		files, err := New(t.TempDir(), ground.NewDiskFaults(random, func(plan.Kind) {}), nil)
		check(t, err)
		store, err := snapshot.OpenStore(snapshot.Config{Dir: files.Tree(), FS: files, VerifyOnOpen: snapshot.VerifyOnUse,
			Merge: snapshot.MergeWhenAsked, Hashing: snapshot.Hashing{Page: func(b []byte) pagetrie.Hash { return sha256.Sum256(b) }}})
		check(t, err)
		writeCheckpoint(t, store, 1)
		writeCheckpoint(t, store, 2)
		metas, err := store.List()
		check(t, err)

		_, name, what := files.CorruptNewest([]plan.Mode{plan.Flip, plan.Zero, plan.Swap}[seed%3], random)
		_, stream, err := store.Open(metas[0].ID)
		if err == nil {
			_, err = io.Copy(io.Discard, stream)
			check(t, stream.Close())
		}
		check(t, store.Close())

		superseded := strings.HasSuffix(what, history.InSupersededPages)
		if strings.HasSuffix(name, ".pages") {
			seen[superseded]++
			if superseded != (err == nil) {
				t.Errorf("seed %d: %s, and sending returns %v", seed, what, err)
			}
		}
	}
	if seen[true] == 0 || seen[false] == 0 {
		t.Errorf("%d corruptions were superseded, and %d were not", seen[true], seen[false])
	}
}
