package image

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// levelDBImage captures the keys and values of goleveldb, with the writes of the machine's open transaction or pending
// batch.
func levelDBImage(w *walker, v reflect.Value) *Image {
	if w.inReply {
		return skippedImage
	}
	if !v.FieldByName("closed").IsZero() {
		return w.fileStoreImage(library.LevelDB, closedImage)
	}

	// A database has at most one transaction.
	from := v.Addr()
	var batches []reflect.Value
	for _, handle := range w.transactionsOn(library.LevelDB, v) {
		if handle.Type().Elem().Name() == "Batch" {
			batches = append(batches, handle)
		} else {
			from = handle
		}
	}

	// A batch keeps its contents after it is written, and does not name its database. So it counts as pending only if
	// no open database has its writes. A wrong guess only causes a warning (Difference.InLevelDB).
	databases := w.openLevelDBs(v.Addr().Type())
	batches = slices.DeleteFunc(batches, func(batch reflect.Value) bool {
		return slices.ContainsFunc(databases, func(db reflect.Value) bool { return hasBatch(db, batch) })
	})
	if len(batches)*len(databases) > 1 {
		panic("the database or the order of pending batches is unknown")
	}

	all := levelWrites{}
	eachLevelDBRow(from, all.Put)
	for _, batch := range batches {
		all.replay(batch)
		w.survey.Uncommitted = append(w.survey.Uncommitted, "leveldb.Batch")
	}

	var rows []Part
	for key, value := range all {
		if value != nil {
			rows = append(rows, w.row([]byte(key), value))
		}
	}
	slices.SortFunc(rows, func(a, b Part) int { return strings.Compare(a.Name, b.Name) })
	return w.fileStoreImage(library.LevelDB, join(Table, rows))
}

// eachLevelDBRow visits the rows of a database, a transaction or a memtable of goleveldb.
func eachLevelDBRow(from reflect.Value, visit func(key, value []byte)) {
	it := callWithZeros(from.MethodByName("NewIterator"))[0].Interface().(interface {
		Next() bool
		Key() []byte
		Value() []byte
		Error() error
		Release()
	})
	defer it.Release()

	for it.Next() {
		visit(it.Key(), it.Value())
	}
	if err := it.Error(); err != nil {
		panic(err)
	}
}

// openLevelDBs returns the open databases that the first walk has reached by pointers of a type.
func (w *walker) openLevelDBs(pointer reflect.Type) (databases []reflect.Value) {
	for at := range w.seenByFirst {
		if at.typ != pointer || at.length != 0 {
			continue
		}
		if db := reflect.NewAt(pointer.Elem(), at.address).Elem(); db.FieldByName("closed").IsZero() {
			databases = append(databases, db)
		}
	}
	return databases
}

// eachInMemtable visits the entries of a database's memtable, which include overwritten values and deletions.
func eachInMemtable(db reflect.Value, visit func(key, value []byte)) {
	mu := accessible(db.FieldByName("memMu")).Addr().Interface().(*sync.RWMutex)
	mu.RLock()
	defer mu.RUnlock()
	eachLevelDBRow(accessible(db.FieldByName("mem")).Elem().FieldByName("DB"), visit)
}

// levelWrites has the last value that a batch gives each key, or nil for a deletion. It is a leveldb.BatchReplay.
type levelWrites map[string][]byte

func (l levelWrites) Put(key, value []byte) { l[string(key)] = append([]byte{}, value...) }
func (l levelWrites) Delete(key []byte)     { l[string(key)] = nil }

func (l levelWrites) replay(batch reflect.Value) {
	batch.MethodByName("Replay").Call([]reflect.Value{reflect.ValueOf(l)})
}

// hasBatch reports whether a batch seems to have been written to db: each of its writes is in effect there, or has
// been. The memtable still has the recent writes that later writes have replaced.
func hasBatch(db, batch reflect.Value) bool {
	writes := levelWrites{}
	writes.replay(batch)
	isWrite := func(key, value []byte, isPut bool) bool {
		written, ok := writes[string(key)]
		return ok && isPut == (written != nil) && bytes.Equal(written, value)
	}

	// missing has the keys whose writes are not yet accounted for. A deletion is accounted for unless the key exists.
	missing := map[string]bool{}
	for key, value := range writes {
		if value != nil {
			missing[key] = true
		}
	}
	from := db.Addr()
	if tx := accessible(db.FieldByName("tr")); !tx.IsNil() {
		from = tx
	}
	eachLevelDBRow(from, func(key, value []byte) {
		if isWrite(key, value, true) {
			delete(missing, string(key))
		} else if _, ok := writes[string(key)]; ok {
			missing[string(key)] = true
		}
	})

	// A key in the memtable ends with 8 bytes: 1 for a put or 0 for a deletion, and then its sequence number.
	eachInMemtable(db, func(key, value []byte) {
		if end := len(key) - 8; isWrite(key[:end], value, key[end] == 1) {
			delete(missing, string(key[:end]))
		}
	})
	return len(missing) == 0
}
