package image

import (
	"go/token"
	"log"
	"os"
	"slices"
	"sync"
	"testing"

	"go.etcd.io/bbolt"
)

// usersOfToken is a rule for which this package is an unknown library, and go/token is the user's.
var usersOfToken = &Rule{Modules: []string{"go/token"}}

type storeMethods struct{}

func (storeMethods) Get()   {}
func (storeMethods) Close() {}

// cask is a storage engine if F is a file.
type cask[F, X any] struct {
	storeMethods
	active F
	keydir map[string]int64
	extra  X
	n      int
}

type plainCask = cask[*os.File, error]

type caskMachine plainCask

func (*caskMachine) Apply()    {}
func (*caskMachine) Snapshot() {}
func (*caskMachine) Restore()  {}

type caskWrapper struct {
	*plainCask
	n int
}

type caskIndex struct {
	file   *os.File
	keydir map[string]int64
	n      int
}

// journaled keeps its data in memory.
type journaled struct {
	storeMethods
	log               *log.Logger
	file, dataFile    *os.File
	itemMap, memtable map[string]string
	freelist          []int
	mmap              bool
	n                 int
}

// boltFork can be read if V has the View of Bolt.
type boltFork[V any] struct {
	file         *os.File
	meta0, meta1 *int
	freelist     []int
	rows         V
}

func (db *boltFork[V]) View(f func(*bbolt.Tx) error) error { return any(db.rows).(*bbolt.DB).View(f) }

func TestWhatResemblesAnEngineIsCompared(t *testing.T) {
	for name, pair := range map[string][2]any{
		"container with a file and a logger": {&journaled{}, &journaled{n: 1}},
		"machine":                            {&caskMachine{}, &caskMachine{n: 1}},
		"wrapper":                            {&caskWrapper{}, &caskWrapper{n: 1}},
		"no methods":                         {&caskIndex{}, &caskIndex{n: 1}},
		"no file":                            casks[*log.Logger, int](),
		"user's values":                      casks[*os.File, []token.Position](),
		"user's keys":                        casks[*os.File, map[token.Pos]int](),
		"interface":                          casks[*os.File, []any](),
		"sync.Map":                           casks[*os.File, sync.Map](),
		"holds a machine":                    casks[*os.File, *caskMachine](),
		"holds a known store":                casks[*os.File, *bbolt.DB](),
		"holds a fork":                       casks[*os.File, *boltFork[int]](),
	} {
		if found := distinct(t, usersOfToken, pair[0], pair[1]); len(found) != 1 {
			t.Errorf("%s: found %v", name, found)
		}
	}
}

func casks[F, X any]() [2]any { return [2]any{&cask[F, X]{}, &cask[F, X]{n: 1}} }

func TestUnknownEngineIsUnread(t *testing.T) {
	for _, pair := range [][2]any{casks[*os.File, error](), {&boltFork[int]{}, &boltFork[int]{rows: 1}}} {
		a, b := pair[0], pair[1]
		if found := distinct(t, usersOfToken, a, b); len(found) > 0 {
			t.Errorf("%T: found %v", a, found)
		}
		if _, s := usersOfToken.Read(a); !s.Store || len(s.Skipped) != 1 || len(s.Read) > 0 {
			t.Errorf("%T: got %+v", a, s)
		}

		if len(distinct(t, ownRule(), a, b)) == 0 {
			t.Errorf("%T is skipped although it is the user's", a)
		}
		if Of(a, "go/token").Sum == Of(b, "go/token").Sum {
			t.Errorf("fsmtest skips %T", a)
		}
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
