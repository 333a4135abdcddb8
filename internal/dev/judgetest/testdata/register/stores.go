package register

import (
	"database/sql"
	"errors"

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
