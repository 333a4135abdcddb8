package register

import (
	"database/sql"
	"errors"
	"os"

	_ "github.com/mattn/go-sqlite3"
	"github.com/tidwall/buntdb"
	"go.etcd.io/bbolt"
)

// Each store gets the total and the index in one transaction.

type boltStore struct{ *bbolt.DB }

var bucket = []byte("state")

func (db boltStore) load() (s state) {
	must(db.Update(func(tx *bbolt.Tx) error {
		b := value(tx.CreateBucketIfNotExists(bucket))
		decode(b.Get([]byte("total")), &s.Total)
		decode(b.Get([]byte("index")), &s.Index)
		return nil
	}))
	return s
}

func (db boltStore) save(s state) {
	must(db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucket)
		return errors.Join(b.Put([]byte("total"), padded(s.Total, page)), b.Put([]byte("index"), padded(s.Index, page)))
	}))
}

type sqlStore struct{ *sql.DB }

func (db sqlStore) load() (s state) {
	value(db.Exec(`CREATE TABLE IF NOT EXISTS state (id PRIMARY KEY, total, applied);
		INSERT OR IGNORE INTO state VALUES (1, 0, 0)`))
	must(db.QueryRow("SELECT total, applied FROM state").Scan(&s.Total, &s.Index))
	return s
}

func (db sqlStore) save(s state) {
	const update = "UPDATE state SET total = ?, applied = ?"
	if _, err := db.Exec(update, s.Total, s.Index); err != nil {
		value(db.Exec(update, s.Total, s.Index))
	}
}

// buntStore appends a record for each key of a transaction, and no mark of its end. So a cut can split a transaction.
type buntStore struct {
	*buntdb.DB
	has func(trait string) bool
}

func (db buntStore) load() (s state) {
	must(db.View(func(tx *buntdb.Tx) error {
		total, _ := tx.Get("total")
		index, _ := tx.Get("index")
		decode([]byte(total), &s.Total)
		decode([]byte(index), &s.Index)
		return nil
	}))
	return s
}

func (db buntStore) save(s state) {
	if db.has("two-commits") {
		db.set(map[string]uint64{"total": s.Total})
		db.set(map[string]uint64{"index": s.Index})
		return
	}
	db.set(map[string]uint64{"total": s.Total, "index": s.Index})
}

func (db buntStore) set(numbers map[string]uint64) {
	update := func(tx *buntdb.Tx) error {
		for key, n := range numbers {
			if _, _, err := tx.Set(key, string(padded(n, page/3)), nil); err != nil {
				return err
			}
		}
		return nil
	}
	if db.Update(update) != nil {
		must(db.Update(update))
	}
}

// export has two defects. It repeats a write that a store makes for it, and it spoils its file after another error.
type export struct{ *os.File }

func (e export) save(s state) {
	db := value(buntdb.Open(":memory:"))
	defer db.Close()
	must(db.Update(func(tx *buntdb.Tx) error {
		_, _, err := tx.Set("state", string(padded(s, page/3)), nil)
		return err
	}))
	if db.Save(e) != nil {
		must(db.Save(e))
	}

	if os.WriteFile(e.Name()+".saved", []byte("1"), 0o600) != nil {
		value(e.WriteString("?"))
	}
}

// load only verifies the file, since raft applies the entries again.
func (e export) load() state {
	db := value(buntdb.Open(":memory:"))
	defer db.Close()
	must(db.Load(e))
	return state{}
}
