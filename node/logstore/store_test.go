//go:build unix

package logstore

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
)

func TestCompactedEntriesAreReusable(t *testing.T) {
	const mib = 1 << 20
	for _, kind := range []Kind{Bolt, WAL} {
		path := filepath.Join(t.TempDir(), "raft.db")
		store, err := Open(path, kind)
		expect := func(when string, low, high uint64) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
			if got := store.ReusableBytes(); got < low || got > high {
				t.Errorf("%s has %d reusable bytes %s", kind, got, when)
			}
		}
		expect("at first", 0, mib)

		for index := range uint64(100) {
			err = errors.Join(err, store.StoreLog(&raft.Log{Index: index + 1, Data: make([]byte, mib/10)}))
		}
		expect("when it is full", 0, 3*mib)
		err = store.DeleteRange(1, 80)
		expect("after a compaction", 7*mib, 11*mib)

		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
		store, err = Open(path, kind)
		expect("after a restart", 7*mib, 11*mib)
		store.Close()
	}
}
