package storetest

import (
	"io"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/vfs"
	"github.com/dgraph-io/badger/v4"
	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/storage"
	"github.com/tidwall/buntdb"
	"go.etcd.io/bbolt"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// keyValue is a machine on a store of keys and values. It keeps a transaction in its field after the commit.
type keyValue struct {
	machine       any
	db            io.Closer
	begin, commit func()
	put           func(key, value []byte)
	remove        func(key []byte)
}

var keyValueStores = map[string]func(*testing.T) keyValue{
	"bbolt": func(t *testing.T) keyValue {
		options := &bbolt.Options{NoSync: true, NoGrowSync: true}
		m := &machine[*bbolt.DB, *bbolt.Tx]{db: must(bbolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, options))}
		rows := func() *bbolt.Bucket { return must(m.tx.CreateBucketIfNotExists([]byte("rows"))) }
		return keyValue{machine: m, db: m.db,
			begin:  func() { m.tx = must(m.db.Begin(true)) },
			commit: func() { check(m.tx.Commit()) },
			put:    func(key, value []byte) { check(rows().Put(key, value)) },
			remove: func(key []byte) { check(rows().Delete(key)) }}
	},
	"Badger": func(*testing.T) keyValue {
		m := &machine[*badger.DB, *badger.Txn]{db: openBadger()}
		return keyValue{machine: m, db: m.db,
			begin:  func() { m.tx = m.db.NewTransaction(true) },
			commit: func() { check(m.tx.Commit()) },
			put:    func(key, value []byte) { check(m.tx.Set(key, value)) },
			remove: func(key []byte) { check(m.tx.Delete(key)) }}
	},
	"pebble": func(*testing.T) keyValue {
		m := &machine[*pebble.DB, *pebble.Batch]{db: openPebble()}
		return keyValue{machine: m, db: m.db,
			begin:  func() { m.tx = m.db.NewIndexedBatch() },
			commit: func() { check(m.tx.Commit(nil)) },
			put:    func(key, value []byte) { check(m.tx.Set(key, value, nil)) },
			remove: func(key []byte) { check(m.tx.Delete(key, nil)) }}
	},
	"goleveldb": func(*testing.T) keyValue {
		m := &machine[*leveldb.DB, *leveldb.Transaction]{db: openLevel()}
		return keyValue{machine: m, db: m.db,
			begin:  func() { m.tx = must(m.db.OpenTransaction()) },
			commit: func() { check(m.tx.Commit()) },
			put:    func(key, value []byte) { check(m.tx.Put(key, value, nil)) },
			remove: func(key []byte) { check(m.tx.Delete(key, nil)) }}
	},
	"BuntDB": func(t *testing.T) keyValue {
		m := &machine[*buntdb.DB, *buntdb.Tx]{db: must(buntdb.Open(filepath.Join(t.TempDir(), "db")))}
		return keyValue{machine: m, db: m.db,
			begin:  func() { m.tx = must(m.db.Begin(true)) },
			commit: func() { check(m.tx.Commit()) },
			put:    func(key, value []byte) { setInBunt(m.tx, string(key), string(value), nil) },
			remove: func(key []byte) { must(m.tx.Delete(string(key))) }}
	},
}

func openBadger() *badger.DB {
	return must(badger.Open(badger.DefaultOptions("").WithInMemory(true).WithLogger(nil).
		WithMemTableSize(8 << 20).WithBlockCacheSize(1 << 20)))
}

func openPebble() *pebble.DB { return must(pebble.Open("", &pebble.Options{FS: vfs.NewMem()})) }

func openLevel() *leveldb.DB { return must(leveldb.Open(storage.NewMemStorage(), nil)) }

var key, other, value = []byte("key"), []byte("other"), []byte("value")

func TestOnlyRowsCount(t *testing.T) {
	for name, open := range keyValueStores {
		t.Run(name, func(t *testing.T) {
			const rows = 200 // several nodes of a tree
			a, b := open(t), open(t)
			a.begin()
			b.begin()
			for i := range byte(rows) {
				a.put([]byte{i}, value)
				b.put([]byte{rows - 1 - i}, value)
			}
			b.put(other, value)
			a.commit()
			b.commit()

			found := image.Distinct(read(t, a.machine), read(t, b.machine))
			if len(found) != 1 || !found[0].Stored || found[0].InLevelDB != (name == "goleveldb") {
				t.Fatalf("for a further row: found %+v", found)
			}
			if found[0].NamesDatabase() == (name == "bbolt") {
				t.Errorf("only a bucket names a part of a database: found %+v", found)
			}
			if found[0].IsData() == (name == "BuntDB") {
				t.Errorf("only BuntDB has the excuses of memory: found %+v", found)
			}

			b.begin()
			b.remove(other)
			b.commit()
			wantEqual(t, a.machine, b.machine)

			check(b.db.Close())
			wantKinds(t, a.machine, b.machine, ".db")
			check(a.db.Close())
		})
	}
}

func TestOpenTransactionsAreReadThrough(t *testing.T) {
	for name, open := range keyValueStores {
		t.Run(name, func(t *testing.T) {
			s := open(t)
			s.begin()
			s.put(key, value)
			s.put(other, value)
			s.commit()
			before := read(t, s.machine)

			s.begin()
			s.put(key, []byte("changed"))
			s.put([]byte("empty"), nil)
			s.remove(other)
			during := read(t, s.machine)
			s.commit()

			if after := read(t, s.machine); len(image.Distinct(before, during)) != 3 || during.Sum != after.Sum {
				t.Errorf("got %v, then %v, and after the commit %v", before, during, after)
			}
			check(s.db.Close())
		})
	}
}

func TestBadgerTransactionGetsNoConflict(t *testing.T) {
	db := openBadger()
	defer db.Close()
	write := func(e *badger.Entry) { check(db.Update(func(tx *badger.Txn) error { return tx.SetEntry(e) })) }
	write(badger.NewEntry(other, value))

	m := &machine[*badger.DB, *badger.Txn]{db: db, tx: db.NewTransaction(true)}
	check(m.tx.Set(key, value))
	before := read(t, m)
	write(badger.NewEntry(other, value).WithMeta(1))
	if read(t, m).Sum == before.Sum {
		t.Error("a change of UserMeta outside the transaction does not show")
	}
	check(m.tx.Commit())
}

func TestBadgerWriteBatch(t *testing.T) {
	db := openBadger()
	defer db.Close()
	m := &machine[*badger.DB, *badger.WriteBatch]{db: db, tx: db.NewWriteBatch()}
	read(t, m)
	check(m.tx.Set(key, value))
	wantPending(t, m, "badger.WriteBatch")
	check(m.tx.Flush())
	read(t, m)
}

func TestPebbleBatchWithoutIndex(t *testing.T) {
	db := openPebble()
	defer db.Close()
	batch := db.NewBatch()
	m := &machine[*pebble.DB, pebble.Writer]{db: db, tx: batch}
	read(t, m)
	check(batch.Set(key, value, nil))
	wantPending(t, m, "pebble.Batch")
	check(batch.Commit(nil))
	read(t, m)
}

func TestLevelBatch(t *testing.T) {
	m := &machine[*leveldb.DB, leveldb.Batch]{db: openLevel()}
	direct := &machine[*leveldb.DB, leveldb.Batch]{db: openLevel()}
	defer m.db.Close()
	defer direct.db.Close()
	m.tx.Put(key, value)
	wantKinds(t, m, direct, ".db[*]")
	check(direct.db.Put(key, value, nil))
	wantEqual(t, m, direct)

	// The batch keeps its contents, which later writes make stale.
	check(m.db.Write(&m.tx, nil))
	check(m.db.Put(key, other, nil))
	check(direct.db.Put(key, other, nil))
	wantEqual(t, m, direct)

	m.tx.Delete(key)
	check(direct.db.Delete(key, nil))
	wantEqual(t, m, direct)

	m.tx.Put(other, value)
	if _, survey := rule.Read([]any{m, direct}); !survey.Store {
		t.Errorf("a pending batch was read into one of two databases: %+v", survey)
	}
}

func TestWhereBatchesAreFound(t *testing.T) {
	db, unrelated := openPebble(), openPebble()
	defer db.Close()
	defer unrelated.Close()
	batch := db.NewBatch()
	check(batch.Set(key, value, nil))

	type writer struct {
		sync.Mutex
		batch *pebble.Batch
	}
	for _, holder := range []any{batch, &writer{batch: batch}, []*pebble.Batch{nil, batch},
		map[string]*pebble.Batch{"a": batch}} {
		wantPending(t, &machine[*pebble.DB, any]{db, holder}, "pebble.Batch")
		read(t, &machine[*pebble.DB, any]{unrelated, holder})
	}

	type scratch struct {
		batch *pebble.Batch `lockstep:"-"`
	}
	read(t, &machine[*pebble.DB, scratch]{db, scratch{batch}})
}

func TestRepliesSkipLevel(t *testing.T) {
	a, b := openLevel(), openLevel()
	defer a.Close()
	defer b.Close()
	check(a.Put(key, value, nil))
	if rule.Reply(a).Sum != rule.Reply(b).Sum {
		t.Error("the rows were compared")
	}
}

func TestScratchBatchIsNamedAndCanBeLocal(t *testing.T) {
	type scratch struct {
		db    *pebble.DB
		batch *pebble.Batch
	}
	db := openPebble()
	defer db.Close()
	m := &scratch{db, db.NewIndexedBatch()}
	empty := read(t, m)

	check(m.batch.Set(key, value, nil))
	if _, s := rule.Read(m); !slices.Equal(s.Uncommitted, []string{"pebble.Batch"}) {
		t.Errorf("got %+v", s)
	}
	local := &image.Rule{Package: rule.Package, Local: []string{rule.Package + ".scratch.batch"}}
	if got, s := local.Read(m); s.Uncommitted != nil || image.Distinct(empty, got) != nil {
		t.Errorf("with a directive: got %v and %+v", got, s)
	}
}

func TestScratchWritesAreNoRows(t *testing.T) {
	scratch := &image.Rule{Package: rule.Package, Scratch: []string{rule.Package + ".machine.tx"}}
	for name, open := range keyValueStores {
		if name == "BuntDB" { // it writes in place
			continue
		}
		s := open(t)
		empty, before := scratch.Read(s.machine)
		s.begin()
		s.put(key, value)
		got, during := scratch.Read(s.machine)
		if got.Sum != empty.Sum || len(during.Skipped) != len(before.Skipped)+1 {
			t.Errorf("%s: got %v and %+v", name, got, during)
		}

		s.commit()
		if got, _ := scratch.Read(s.machine); image.Distinct(empty, got) == nil {
			t.Errorf("%s: the commit does not show", name)
		}
		check(s.db.Close())
	}
}

func TestScratchBatchInAWrapper(t *testing.T) {
	type writer struct{ batch *pebble.Batch }
	db := openPebble()
	defer db.Close()
	m := &machine[*pebble.DB, writer]{db, writer{db.NewBatch()}}
	check(m.tx.batch.Set(key, value, nil))

	scratch := &image.Rule{Package: rule.Package, Scratch: []string{rule.Package + ".writer.batch"}}
	if _, s := scratch.Read(m); s.Store || s.Pending != nil {
		t.Errorf("got %+v", s)
	}
}
