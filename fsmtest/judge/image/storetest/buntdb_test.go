package storetest

import (
	"slices"
	"testing"
	"time"

	"github.com/tidwall/buntdb"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

func setInBunt(tx *buntdb.Tx, key, value string, options *buntdb.SetOptions) {
	_, _, err := tx.Set(key, value, options)
	check(err)
}

// openBunt returns a database whose values are their keys. They expire after ttl, unless that is 0.
func openBunt(t *testing.T, ttl time.Duration, keys ...string) *buntdb.DB {
	db := must(buntdb.Open(":memory:"))
	t.Cleanup(func() { db.Close() })
	check(db.Update(func(tx *buntdb.Tx) error {
		for _, key := range keys {
			setInBunt(tx, key, key, &buntdb.SetOptions{Expires: ttl > 0, TTL: ttl})
		}
		return nil
	}))
	return db
}

func TestBuntIndexes(t *testing.T) {
	a, b := openBunt(t, 0, "9", "10"), openBunt(t, 0, "10", "9")
	check(a.CreateIndex("size", "*", buntdb.IndexInt))
	wantKinds(t, a, b, ".idxs[*]")
	check(b.CreateIndex("size", "*", buntdb.IndexString))
	wantKinds(t, a, b, ".idxs[*].btr")
	check(b.ReplaceIndex("size", "*", buntdb.IndexInt))
	wantEqual(t, a, b)
	check(b.CreateSpatialIndex("place", "place:*", buntdb.IndexRect))
	wantKinds(t, a, b, ".idxs[*]")
}

func TestBuntKeepsTheNamesInDirectives(t *testing.T) {
	a, b := openBunt(t, time.Hour, "a"), openBunt(t, 2*time.Hour, "a")
	wantKinds(t, a, b, ".keys[*].opts.exat")
	lost := wantKinds(t, a, openBunt(t, 0), ".keys[*]")[0]
	if !slices.Equal(lost.Aliases(), []string{".keys[*].key"}) {
		t.Errorf("got the aliases %q", lost.Aliases())
	}

	for _, name := range []string{"dbItemOpts.exat", "dbItem.opts", "dbItem", "DB.keys", "DB"} {
		local := &image.Rule{Local: []string{"github.com/tidwall/buntdb." + name}}
		x, _ := local.Read([]any{a})
		y, _ := local.Read([]any{b})
		if found := image.Distinct(x, y); found != nil {
			t.Errorf("with %s local: found %+v", name, found)
		}
	}
}

func TestBuntRowMayBeGoneOnceItHasExpired(t *testing.T) {
	db, empty := openBunt(t, 24*time.Hour, "a"), read(t, openBunt(t, 0))
	for later, want := range map[time.Duration]int{0: 1, 48 * time.Hour: 0} {
		m, _ := rule.ReadAt(db, time.Now().Add(later))
		if found := image.Distinct(must(image.Decode(image.Encode(m))), empty); len(found) != want {
			t.Errorf("after %v: found %+v", later, found)
		}
	}
}

func TestBuntIndexesBesideADifferentRow(t *testing.T) {
	const changed = `.keys["9"].val`
	a, b := openBunt(t, 0, "9", "10"), openBunt(t, 0, "9", "10")
	check(b.Update(func(tx *buntdb.Tx) error {
		setInBunt(tx, "9", "8", nil)
		return nil
	}))

	check(a.CreateIndex("size", "*", buntdb.IndexInt))
	check(a.CreateIndex("text", "*", buntdb.IndexString))
	check(b.CreateIndex("text", "*", buntdb.IndexString))
	wantPaths(t, a, b, changed, `.idxs["size"]`)
	check(b.CreateIndex("size", "*", buntdb.IndexString))
	wantPaths(t, a, b, changed, `.idxs["size"].btr`)
	check(b.ReplaceIndex("size", "*", buntdb.IndexInt))
	wantPaths(t, a, b, changed)
}
