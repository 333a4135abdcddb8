package image

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// levelImage captures the keys and values of goleveldb.
func levelImage(w *walker, v reflect.Value) *Image {
	if w.inReply {
		return skippedImage
	}
	if !v.FieldByName("closed").IsZero() {
		return w.store(library.LevelDB, closedImage)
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

	// A batch keeps its contents when it is written, and names no database. A wrong guess only causes a warning.
	databases := w.openLevels(v.Addr().Type())
	batches = slices.DeleteFunc(batches, func(batch reflect.Value) bool {
		return slices.ContainsFunc(databases, func(db reflect.Value) bool { return hasBatch(db, batch) })
	})
	if len(batches)*len(databases) > 1 {
		panic("the database or the order of pending batches is unknown")
	}

	all := levelWrites{}
	eachInLevel(from, all.Put)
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
	return w.store(library.LevelDB, join(Table, rows))
}

// eachInLevel visits the rows of a database, a transaction or a memtable of goleveldb.
func eachInLevel(from reflect.Value, visit func(key, value []byte)) {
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

// openLevels returns the open databases that the first walk has reached by pointers of a type.
func (w *walker) openLevels(pointer reflect.Type) (databases []reflect.Value) {
	for at := range w.reached {
		if at.typ != pointer || at.length != 0 {
			continue
		}
		if db := reflect.NewAt(pointer.Elem(), at.address).Elem(); db.FieldByName("closed").IsZero() {
			databases = append(databases, db)
		}
	}
	return databases
}

func eachInMemtable(db reflect.Value, visit func(key, value []byte)) {
	mu := open(db.FieldByName("memMu")).Addr().Interface().(*sync.RWMutex)
	mu.RLock()
	defer mu.RUnlock()
	eachInLevel(open(db.FieldByName("mem")).Elem().FieldByName("DB"), visit)
}

// levelWrites has the last value that a batch gives each key, or nil for a deletion. It is a leveldb.BatchReplay.
type levelWrites map[string][]byte

func (l levelWrites) Put(key, value []byte) { l[string(key)] = append([]byte{}, value...) }
func (l levelWrites) Delete(key []byte)     { l[string(key)] = nil }

func (l levelWrites) replay(batch reflect.Value) {
	batch.MethodByName("Replay").Call([]reflect.Value{reflect.ValueOf(l)})
}

// hasBatch reports whether each write of a batch is in effect in db, or has been. The memtable still has the recent
// ones that later writes have replaced.
func hasBatch(db, batch reflect.Value) bool {
	writes := levelWrites{}
	writes.replay(batch)
	isWrite := func(key, value []byte, isPut bool) bool {
		written, ok := writes[string(key)]
		return ok && isPut == (written != nil) && bytes.Equal(written, value)
	}

	missing := map[string]bool{}
	for key, value := range writes {
		if value != nil {
			missing[key] = true
		}
	}
	from := db.Addr()
	if tx := open(db.FieldByName("tr")); !tx.IsNil() {
		from = tx
	}
	eachInLevel(from, func(key, value []byte) {
		if isWrite(key, value, true) {
			delete(missing, string(key))
		} else if _, ok := writes[string(key)]; ok {
			missing[string(key)] = true
		}
	})

	// A key there ends with 8 bytes: 1 for a put or 0 for a deletion, and then its sequence number.
	eachInMemtable(db, func(key, value []byte) {
		if end := len(key) - 8; isWrite(key[:end], value, key[end] == 1) {
			delete(missing, string(key[:end]))
		}
	})
	return len(missing) == 0
}
