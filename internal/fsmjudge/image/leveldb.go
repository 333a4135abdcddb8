package image

import (
	"bytes"
	"reflect"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/library"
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
	for _, batch := range batches {
		switch {
		case w.isWritten(batch):
		case hasFlushed(v):
			panic("a batch may be pending, or may have been written and replaced")
		default:
			return w.unsettled(library.LevelDB, batch)
		}
	}

	var rows []Part
	eachInLevel(from, func(key, value []byte) { rows = append(rows, w.row(key, value)) })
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

// isWritten reports whether one of the machine's databases has got a batch. A batch keeps its contents when it is
// written, and names no database.
func (w *walker) isWritten(batch reflect.Value) bool {
	for at := range w.reached {
		isDatabase := at.typ.Kind() == reflect.Pointer && at.typ.Elem().Name() == "DB" &&
			at.typ.Elem().PkgPath() == batch.Type().Elem().PkgPath()
		if !isDatabase {
			continue
		}
		db := reflect.NewAt(at.typ.Elem(), at.address).Elem()
		if db.FieldByName("closed").IsZero() && hasBatch(db, batch) {
			return true
		}
	}
	return false
}

// hasFlushed reports whether the memtable of db lacks some of its writes, each of which has a sequence number.
func hasFlushed(db reflect.Value) bool {
	var writes uint64
	eachInMemtable(db, func(_, _ []byte) { writes++ })
	return writes < db.FieldByName("seq").Uint()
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

// hasBatch reports whether each write of a batch is in effect in db, or has been. The memtable still has the recent
// ones that later writes have replaced.
func hasBatch(db, batch reflect.Value) bool {
	writes := levelWrites{}
	batch.MethodByName("Replay").Call([]reflect.Value{reflect.ValueOf(writes)})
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
