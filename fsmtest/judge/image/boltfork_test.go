package image

import (
	"os"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
)

// usersOfToken is a rule for which this package is an unknown library, and go/token is the user's.
var usersOfToken = &Rule{Modules: []string{"go/token"}}

type forkMachine boltFork[int]

func (*forkMachine) Apply()    {}
func (*forkMachine) Snapshot() {}
func (*forkMachine) Restore()  {}

type boltWrapper struct {
	*boltFork[int]
	n int
}

// journaled keeps its data in memory.
type journaled struct {
	file     *os.File
	freelist []int
}

// boltFork can be read if V has the View of Bolt.
type boltFork[V any] struct {
	file         *os.File
	meta0, meta1 *int
	freelist     []int
	rows         V
}

func (db *boltFork[V]) View(f func(*bbolt.Tx) error) error { return any(db.rows).(*bbolt.DB).View(f) }

func TestWhatResemblesBoltIsCompared(t *testing.T) {
	for name, pair := range map[string][2]any{
		"container with a file": {&journaled{file: os.Stdin}, &journaled{freelist: []int{1}}},
		"machine":               {&forkMachine{}, &forkMachine{rows: 1}},
		"wrapper":               {&boltWrapper{}, &boltWrapper{n: 1}},
	} {
		if found := distinct(t, usersOfToken, pair[0], pair[1]); len(found) != 1 {
			t.Errorf("%s: found %v", name, found)
		}
	}
}

func TestUnreadableForkOfBoltIsNamed(t *testing.T) {
	a := &boltFork[int]{file: os.Stdin, meta0: new(1)}
	b := &boltFork[int]{file: os.Stdin, meta1: new(2)}
	if found := distinct(t, usersOfToken, a, b); len(found) > 0 {
		t.Errorf("found %v", found)
	}
	if _, s := usersOfToken.Read(a); !s.Store || len(s.Skipped) != 1 || len(s.Read) > 0 {
		t.Errorf("got %+v", s)
	}

	if len(distinct(t, ownRule(), a, b)) == 0 {
		t.Error("it is skipped although it is the user's")
	}
}

func TestForkOfBoltIsRead(t *testing.T) {
	fork := func(key string, free ...int) any {
		return &boltFork[*bbolt.DB]{rows: openBolt(t, key, "jobs").db, freelist: free}
	}
	a := fork("k")
	if found := distinct(t, usersOfToken, a, fork("k", 2)); len(found) > 0 {
		t.Errorf("with equal rows: found %v", found)
	}
	if found := distinct(t, usersOfToken, a, fork("other")); len(found) == 0 || !found[0].Stored {
		t.Errorf("with other rows: found %v", found)
	}
	if _, s := usersOfToken.Read(a); s.Store || !slices.Equal(s.Read, []string{"bbolt"}) {
		t.Errorf("got %+v", s)
	}
}
