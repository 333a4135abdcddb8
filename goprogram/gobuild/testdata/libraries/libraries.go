// Package libraries keeps the same jobs in the containers of several real libraries. Build tags select a version: the
// first has none, edited adds a field and a method, and migrated changes the type of a field.
package libraries

import (
	"cmp"
	"container/list"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/btree"
	"github.com/hashicorp/go-memdb"
	"github.com/jellydator/ttlcache/v3"
	tidwall "github.com/tidwall/btree"
	"github.com/tidwall/buntdb"
)

//lockstep:drop github.com/tidwall/buntdb.Open

var errNone = errors.New(noneText)

type row[K cmp.Ordered, V any] struct {
	key   K
	value V
}

func lessRow[K cmp.Ordered, V any](a, b row[K, V]) bool { return a.key < b.key }

type googleTable[K cmp.Ordered, V any] struct{ tree *btree.BTreeG[row[K, V]] }

func newGoogleTable[K cmp.Ordered, V any](less func(a, b K) bool) googleTable[K, V] {
	return googleTable[K, V]{btree.NewG(16, func(a, b row[K, V]) bool { return less(a.key, b.key) })}
}

type tidwallTable[K cmp.Ordered, V any] struct{ tree *tidwall.BTreeG[row[K, V]] }

func newTidwallTable[K cmp.Ordered, V any]() *tidwallTable[K, V] {
	return &tidwallTable[K, V]{tidwall.NewBTreeG(lessRow[K, V])}
}

type State struct {
	google  googleTable[int, *Job]
	tidwall *tidwallTable[int, *Job]
	frozen  []*tidwall.BTreeG[row[int, *Job]]
	ids     *btree.BTreeG[int]
	byOwner *btree.BTreeG[*Job]
	memdb   *memdb.MemDB
	cache   *ttlcache.Cache[int, *Job]
	bunt    *buntdb.DB
	synced  sync.Map
	queue   chan *Job
	recent  list.List
	book    book

	descending bool
	waits      bool // the migration starts a goroutine
	last       int
	err        error
	log        *slog.Logger
}

func New() (*State, error) {
	s := &State{
		google:  newGoogleTable[int, *Job](cmp.Less[int]),
		tidwall: newTidwallTable[int, *Job](),
		ids:     btree.NewOrderedG[int](2),
		cache:   ttlcache.New(ttlcache.WithTTL[int, *Job](time.Hour), ttlcache.WithVersion[int, *Job](true)),
		book:    newBook(),
		queue:   make(chan *Job, 100),
		log:     slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: logLevel})),
	}
	s.byOwner = btree.NewG(2, s.lessOwner)
	s.log.Debug("started", "at", time.Now())

	var err error
	s.memdb, err = memdb.NewMemDB(&memdb.DBSchema{Tables: map[string]*memdb.TableSchema{
		"jobs": {Name: "jobs", Indexes: map[string]*memdb.IndexSchema{
			"id":    {Name: "id", Unique: true, Indexer: &memdb.IntFieldIndex{Field: "ID"}},
			"owner": {Name: "owner", Indexer: &memdb.StringFieldIndex{Field: "Owner"}},
		}},
	}})
	if err != nil {
		return nil, err
	}

	if s.bunt, err = buntdb.Open(":memory:"); err != nil {
		return nil, err
	}
	return s, s.bunt.CreateIndex("owner", "*", buntdb.IndexJSON("Owner"))
}

func (s *State) lessOwner(a, b *Job) bool {
	return cmp.Or(strings.Compare(a.Owner, b.Owner), a.ID-b.ID) < 0 != s.descending
}

// Add adds jobs to all containers.
func (s *State) Add(n int) error {
	for range n {
		s.last++
		if err := s.insert(newJob(s.last)); err != nil {
			return err
		}
	}
	s.frozen = append(s.frozen, s.tidwall.tree.Copy())
	s.err = errNone
	return nil
}

func (s *State) insert(j *Job) error {
	s.google.tree.ReplaceOrInsert(row[int, *Job]{j.ID, j})
	s.tidwall.tree.Set(row[int, *Job]{j.ID, j})
	s.ids.ReplaceOrInsert(j.ID)
	s.byOwner.ReplaceOrInsert(j)
	s.cache.Set(j.ID, j, ttlcache.DefaultTTL)
	s.synced.Store(j.ID, j)
	s.queue <- j
	s.recent.PushBack(j)

	txn := s.memdb.Txn(true)
	defer txn.Commit()
	return errors.Join(txn.Insert("jobs", j), s.bunt.Update(func(tx *buntdb.Tx) error {
		text, _ := json.Marshal(j)
		_, _, err := tx.Set(fmt.Sprint(j.ID), string(text), &buntdb.SetOptions{Expires: true, TTL: time.Hour})
		return err
	}))
}

func (s *State) Wait() { s.waits = true }

// Fill adds jobs to one tree.
func (s *State) Fill(n int) int {
	for range n {
		s.last++
		s.google.tree.ReplaceOrInsert(row[int, *Job]{s.last, newJob(s.last)})
	}
	return s.google.tree.Len()
}

// Check searches each container for each job, and returns the jobs.
func (s *State) Check() string {
	var jobs []string
	for id := 1; id <= s.last; id++ {
		found, ok := s.google.tree.Get(row[int, *Job]{key: id})
		if !ok {
			return fmt.Sprint("google lacks ", id)
		}
		if lacking := s.lacking(found.value); len(lacking) > 0 {
			return fmt.Sprint(lacking, " lack ", id)
		}
		jobs = append(jobs, found.value.String())
	}
	return fmt.Sprint(jobs, errors.Is(s.err, errNone))
}

// lacking returns the containers that do not have the object j.
func (s *State) lacking(j *Job) (names []string) {
	note := func(name string, has bool) {
		if !has {
			names = append(names, name)
		}
	}

	found, _ := s.tidwall.tree.Get(row[int, *Job]{key: j.ID})
	note("tidwall", found.value == j)
	note("ids", s.ids.Has(j.ID))
	owned, _ := s.byOwner.Get(j)
	note("byOwner", owned == j)
	item := s.cache.Get(j.ID)
	note("ttlcache", item != nil && item.Value() == j && s.cache.Set(j.ID, j, ttlcache.DefaultTTL) == item)
	synced, _ := s.synced.Load(j.ID)
	note("sync.Map", synced == j)
	next := <-s.queue
	s.queue <- next
	note("channel", next == j)
	s.recent.MoveToBack(s.recent.Front())
	note("list", s.recent.Back().Value == j)

	var rows []any
	it, err := s.memdb.Txn(false).Get("jobs", "owner", j.Owner)
	for err == nil && (len(rows) == 0 || rows[len(rows)-1] != nil) {
		rows = append(rows, it.Next())
	}
	note("memdb", slices.Contains(rows, any(j)))

	var keys []string
	err = s.bunt.View(func(tx *buntdb.Tx) error {
		return tx.AscendEqual("owner", fmt.Sprintf(`{"Owner":%q}`, j.Owner), func(key, _ string) bool {
			keys = append(keys, key)
			return true
		})
	})
	note("buntdb", err == nil && slices.Contains(keys, fmt.Sprint(j.ID)))
	return names
}

// Frozen returns the sizes of the copies. They change if two trees get the same number from their library.
func (s *State) Frozen() string {
	var sizes []int
	for _, tree := range s.frozen {
		sizes = append(sizes, len(tree.Items()))
	}
	return fmt.Sprint(sizes)
}
