package states

import (
	"math/rand/v2"
	"time"

	"github.com/google/btree"
	"github.com/hashicorp/go-memdb"
	"github.com/jellydator/ttlcache/v3"
	tidwall "github.com/tidwall/btree"
)

type libraries struct {
	tree     *btree.BTreeG[*task]
	ordered  *btree.BTreeG[int]
	live     *tidwall.Map[string, int]
	versions []*tidwall.Map[string, int]
	db       *memdb.MemDB
	expiring *ttlcache.Cache[string, int]
}

type service struct{ ID, Node string }

func newDB() *memdb.MemDB {
	db, _ := memdb.NewMemDB(&memdb.DBSchema{Tables: map[string]*memdb.TableSchema{
		"services": {Name: "services", Indexes: map[string]*memdb.IndexSchema{
			"id":   {Name: "id", Unique: true, Indexer: &memdb.StringFieldIndex{Field: "ID"}},
			"node": {Name: "node", Indexer: &memdb.StringFieldIndex{Field: "Node"}},
		}},
	}})
	return db
}

func libraryKind(name string) (k kind) {
	switch name {
	case "google/btree":
		k.setUp = func(s *State) { s.tree = btree.NewG(2, func(a, b *task) bool { return a.Name < b.Name }) }
		k.change = func(s *State, r *rand.Rand) {
			t := &task{Name: word(r)}
			s.tree.ReplaceOrInsert(t)
			s.queue = append(s.queue, t)
			s.queue[r.IntN(len(s.queue))].Done++
		}
		k.show = func(s *State) any {
			var all []task
			s.tree.Ascend(func(t *task) bool { all = append(all, *t); return true })
			return all
		}

	case "google/btree, ordered":
		k.setUp = func(s *State) { s.ordered = btree.NewOrderedG[int](2) }
		k.change = func(s *State, r *rand.Rand) { s.ordered.ReplaceOrInsert(r.IntN(99)) }
		k.show = func(s *State) any {
			var all []int
			s.ordered.Ascend(func(n int) bool { all = append(all, n); return true })
			return all
		}

	case "tidwall/btree":
		k.setUp = func(s *State) { s.live = tidwall.NewMap[string, int](2) }
		k.change = func(s *State, r *rand.Rand) {
			if s.live.Set(word(r), r.IntN(99)); r.IntN(4) == 0 {
				s.versions = append(s.versions, s.live.Copy())
			}
		}
		k.show = func(s *State) any {
			all := []any{s.live.Keys(), s.live.Values()}
			for _, version := range s.versions {
				all = append(all, version.Values())
			}
			return all
		}

	case "ttlcache":
		k.setUp = func(s *State) { s.expiring = ttlcache.New(ttlcache.WithTTL[string, int](time.Hour)) }
		k.change = func(s *State, r *rand.Rand) { s.expiring.Set(word(r), r.IntN(9), ttlcache.DefaultTTL) }
		k.show = func(s *State) any {
			all := map[string]int{}
			for key, item := range s.expiring.Items() {
				all[key] = item.Value()
			}
			return all
		}

	case "go-memdb":
		k.setUp = func(s *State) { s.db = newDB() }
		k.change = func(s *State, r *rand.Rand) {
			txn := s.db.Txn(true)
			txn.Insert("services", &service{ID: word(r), Node: word(r)})
			txn.Commit()
		}
		k.show = func(s *State) any {
			var all []service
			rows, _ := s.db.Txn(false).Get("services", "node")
			for row := rows.Next(); row != nil; row = rows.Next() {
				all = append(all, *row.(*service))
			}
			return all
		}
	}
	return k
}
