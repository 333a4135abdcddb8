//go:build migrated

package libraries

import (
	"container/list"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/google/btree"
	"github.com/hashicorp/go-memdb"
	"github.com/jellydator/ttlcache/v3"
	tidwall "github.com/tidwall/btree"
	"github.com/tidwall/buntdb"
)

const (
	noneText = "none"
	logLevel = slog.LevelInfo
)

const direction = 1

const (
	buy side = iota
	sell
)

type Job struct {
	ID      int
	Owner   string
	Timeout time.Duration
}

func newJob(id int) *Job {
	return &Job{ID: id, Owner: fmt.Sprint("user", id%3), Timeout: time.Duration(id) * time.Second}
}

func (j *Job) String() string { return j.Timeout.String() }

type jobV1 struct {
	Labels  map[string]string
	ID      int
	Owner   string
	Timeout int64
}

type v1 struct {
	google  googleTable[int, *jobV1]
	tidwall *tidwallTable[int, *jobV1]
	frozen  []*tidwall.BTreeG[row[int, *jobV1]]
	ids     *btree.BTreeG[int]
	byOwner *btree.BTreeG[*jobV1]
	memdb   *memdb.MemDB
	cache   *ttlcache.Cache[int, *jobV1]
	bunt    *buntdb.DB
	synced  sync.Map
	queue   chan *jobV1
	recent  list.List
}

//lockstep:drop State.frozen.values@1

//lockstep:migrate 1 Job=jobV1
func (s *State) migrate(old *v1) (err error) {
	if s.waits {
		go func() { select {} }()
	}

	onlyGoogle := old.ids.Len() == 0
	old.google.tree.Ascend(func(r row[int, *jobV1]) bool {
		j := &Job{ID: r.key, Owner: r.value.Owner, Timeout: time.Duration(r.value.Timeout) * time.Second}
		if onlyGoogle {
			s.google.tree.ReplaceOrInsert(row[int, *Job]{j.ID, j})
		} else {
			err = s.insert(j)
		}
		return err == nil
	})
	return errors.Join(err, old.check(s.ids.Len()))
}

// check walks each old container, which must have the given number of jobs.
func (old *v1) check(want int) error {
	counts := map[string]int{"channel": len(old.queue), "ttlcache": len(old.cache.Items()), "memdb": 0, "buntdb": 0,
		"tidwall": len(old.tidwall.tree.Items()), "byOwner": old.byOwner.Len(), "sync.Map": 0, "list": 0}
	for _, value := range old.synced.Range {
		counts["sync.Map"] += min(value.(*jobV1).ID, 1)
	}
	for e := old.recent.Front(); e != nil; e = e.Next() {
		counts["list"] += min(e.Value.(*jobV1).ID, 1)
	}

	it, err := old.memdb.Txn(false).Get("jobs", "id")
	if err != nil {
		return err
	}
	for r := it.Next(); r != nil; r = it.Next() {
		counts["memdb"] += min(r.(*jobV1).ID, 1)
	}
	err = old.bunt.View(func(tx *buntdb.Tx) error {
		return tx.Ascend("", func(_, _ string) bool {
			counts["buntdb"]++
			return true
		})
	})

	for name, count := range counts {
		if count != want {
			err = errors.Join(err, fmt.Errorf("the old %s has %d jobs, not %d", name, count, want))
		}
	}
	return err
}
