package image

import (
	"cmp"
	"reflect"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// This file reads go-memdb, bbolt, Badger and pebble by their rows, since their files and internals differ between
// correct machines. The package cannot import those libraries, so it calls their methods by reflection. In a database's
// reader, v is the library's database struct, and a panic makes the image Unread (see recovering).

// memDBImage captures the contents of a go-memdb database, which has a radix tree for each index of each table. It uses
// a single read transaction.
func memDBImage(w *walker, v reflect.Value) *Image {
	txn := v.Addr().MethodByName("Txn").Call([]reflect.Value{reflect.ValueOf(false)})[0]
	root := accessible(txn.Elem().FieldByName("rootTxn"))

	// A write transaction has a tree of its own for each index that it has changed.
	modified := map[string]any{}
	for _, writer := range w.transactionsOn(library.GoMemDB, v) {
		for it := accessible(writer.Elem().FieldByName("modified")).MapRange(); it.Next(); {
			modified[it.Key().Field(0).String()+"."+it.Key().Field(1).String()] = it.Value().Interface()
		}
	}

	// Each table has the index "id", which stands for its rows. The other indexes follow it as further parts.
	indexes := map[string][]Part{}
	var tables []Part
	eachInRadix(root, func(key string, index any) {
		table, name := splitIndexKey(v, key)
		rows := w.memDBIndex(cmp.Or(modified[key], index))
		if name == "id" {
			tables = append(tables, Part{"." + table, rows})
		} else {
			indexes[table] = append(indexes[table], Part{".index(" + name + ")", rows})
		}
	})
	for i, t := range tables {
		tables[i].Image = join(Table, append([]Part{{"", t.Image}}, indexes[t.Name[1:]]...)).
			with(namedParts | hasIndexes)
	}
	return w.storeImage(library.GoMemDB, join(Table, tables).with(namedParts))
}

// splitIndexKey splits a key of the root of go-memdb, which is "table.index". Both names may have dots.
func splitIndexKey(db reflect.Value, key string) (table, index string) {
	tables := db.FieldByName("schema").Elem().FieldByName("Tables")
	for dot := strings.LastIndexByte(key, '.'); dot >= 0; dot = strings.LastIndexByte(table, '.') {
		table, index = key[:dot], key[dot+1:]
		schema := tables.MapIndex(reflect.ValueOf(table))
		if schema.IsValid() && schema.Elem().FieldByName("Indexes").MapIndex(reflect.ValueOf(index)).IsValid() {
			break
		}
	}
	return table, index
}

// memDBTxnImage captures a transaction of go-memdb. A read-only transaction is an old version of the database that the
// machine keeps, and so is state.
func memDBTxnImage(w *walker, v reflect.Value) *Image {
	if v.FieldByName("write").Bool() {
		return w.transactionWithDB(v.FieldByName("db"), v)
	}
	return w.walkStruct(v, w.infoOf(v.Type()))
}

// memDBIndex returns the rows in an index of go-memdb, by their keys in that index.
func (w *walker) memDBIndex(index any) *Image {
	var rows []Part
	eachInRadix(reflect.ValueOf(index), func(key string, row any) {
		rows = append(rows, Part{keyName(strings.TrimSuffix(key, "\x00")), w.walkAny(row)})
	})
	return join(Table, rows)
}

// eachInRadix visits the entries of an immutable radix tree, in the order of their keys.
func eachInRadix(tree reflect.Value, visit func(key string, value any)) {
	each := radixWalk(tree)
	each.Call([]reflect.Value{reflect.ValueOf(func(key []byte, value any) (stop bool) {
		visit(string(key), value)
		return false
	})})
}

// fileStoreImage is like storeImage, for a database that may have files.
func (w *walker) fileStoreImage(kind string, rows *Image) *Image {
	isProvisional := kind == library.LevelDB
	if isProvisional {
		rows = rows.with(provisional)
	}
	if s := w.survey; s != nil {
		s.Provisional = s.Provisional || isProvisional
		s.Database = s.Database || !isProvisional
	}
	return w.storeImage(kind, rows)
}

// storeImage returns the image of a database with the given rows, and records in the survey that it was read.
func (w *walker) storeImage(kind string, rows *Image) *Image {
	if w.survey != nil {
		w.survey.Read = append(w.survey.Read, kind)
	}
	return rows.with(storeRoot | holdsStore)
}

// closedImage stands for a closed database, which differs from any open database.
var closedImage = NewLeaf(Leaf, "a closed database", false)

// boltImage captures the contents of a bbolt database's buckets, ignoring page layout. It uses reflection to avoid
// importing bbolt.
func boltImage(w *walker, v reflect.Value) *Image {
	if writers := w.transactionsOn(library.Bolt, v); writers != nil { // there is at most one
		return w.fileStoreImage(library.Bolt, w.buckets(writers[0]))
	}

	out := closedImage
	view := v.Addr().MethodByName("View")
	view.Call([]reflect.Value{makeCallback(view.Type().In(0), func(tx []reflect.Value) { out = w.buckets(tx[0]) })})
	return w.fileStoreImage(library.Bolt, out)
}

// buckets returns the image of all buckets that a transaction of bbolt sees.
func (w *walker) buckets(tx reflect.Value) *Image {
	var buckets []Part
	each := tx.MethodByName("ForEach")
	each.Call([]reflect.Value{makeCallback(each.Type().In(0), func(args []reflect.Value) {
		buckets = append(buckets, Part{keyName(string(args[0].Bytes())), w.bucket(args[1])})
	})})
	return join(Table, buckets).with(namedParts)
}

// bucket returns the image of a bucket of bbolt, with all nested buckets.
func (w *walker) bucket(in reflect.Value) *Image {
	var parts []Part
	if b, ok := in.Interface().(interface{ Sequence() uint64 }); ok && b.Sequence() > 0 {
		parts = append(parts, Part{".Sequence()", w.walkCopy(reflect.ValueOf(b.Sequence()))})
	}

	type bucket interface {
		ForEach(func(key, value []byte) error) error
	}
	_ = in.Interface().(bucket).ForEach(func(key, value []byte) error { // it fails only if the callback does
		if value == nil { // a bucket, or an empty value that is not yet committed
			if nested := in.MethodByName("Bucket").Call([]reflect.Value{reflect.ValueOf(key)})[0]; !nested.IsNil() {
				parts = append(parts, Part{keyName(string(key)), w.bucket(nested)})
				return nil
			}
		}
		parts = append(parts, w.row(key, value))
		return nil
	})
	return join(Table, parts)
}

// row returns a row of a key-value store.
func (w *walker) row(key, value []byte) Part {
	w.count()
	return Part{keyName(string(key)), w.textImage(string(value), false)}
}

// badgerImage captures the current value of each key in Badger, without its version.
func badgerImage(w *walker, v reflect.Value) *Image {
	out := closedImage
	if db, ok := v.Addr().Interface().(interface{ IsClosed() bool }); ok && db.IsClosed() {
		return w.fileStoreImage(library.Badger, out)
	}

	operators, writers := splitMergeOperators(w.transactionsOn(library.Badger, v))

	// The order of several transactions is not known, and a WriteBatch commits parts of itself in the background.
	if len(writers) > 1 || writers != nil && writers[0].Type().Elem().Name() == "WriteBatch" {
		return w.pendingWritesImage(library.Badger, writers[0])
	}

	view := v.Addr().MethodByName("View")
	failure := view.Call([]reflect.Value{makeCallback(view.Type().In(0), func(txn []reflect.Value) {
		// A read in the machine's own transaction would count for its conflicts. So the new transaction borrows the
		// pending writes of the machine's.
		if writers != nil {
			w.survey.Uncommitted = append(w.survey.Uncommitted, "badger.Txn")
			for _, name := range []string{"update", "pendingWrites"} {
				accessible(txn[0].Elem().FieldByName(name)).Set(accessible(writers[0].Elem().FieldByName(name)))
			}
		}
		out = w.badgerRows(callWithZeros(txn[0].MethodByName("NewIterator"))[0], operators)
	})})[0]
	if !failure.IsNil() {
		panic(failure.Interface())
	}
	return w.fileStoreImage(library.Badger, out)
}

// badgerRows returns the rows that an iterator of Badger yields, and closes it. operators has the machine's merge
// operators by their keys.
func (w *walker) badgerRows(iterator reflect.Value, operators map[string]mergeOperator) *Image {
	it := iterator.Interface().(interface {
		Rewind()
		Valid() bool
		Next()
		Close()
	})
	defer it.Close()

	var rows []Part
	current := iterator.MethodByName("Item")
	for it.Rewind(); it.Valid(); it.Next() {
		item := current.Call(nil)[0].Interface().(interface {
			Key() []byte
			ValueCopy([]byte) ([]byte, error)
			UserMeta() byte
			ExpiresAt() uint64
		})
		value, err := item.ValueCopy(nil)
		operator := operators[string(item.Key())]
		if operator != nil {
			value, err = operator.Get()
		}
		if err != nil {
			panic(err)
		}

		row := w.row(item.Key(), value)
		if operator == nil && isOperand(reflect.ValueOf(item)) {
			row.Image = w.unmergedImage()
		}
		if item.UserMeta() != 0 || item.ExpiresAt() != 0 {
			row.Image = join(Record, []Part{{".Value", row.Image},
				{".UserMeta", w.walkAny(item.UserMeta())}, {".ExpiresAt", w.walkAny(item.ExpiresAt())}})
		}
		rows = append(rows, row)
	}
	return join(Table, rows)
}

// pebbleImage captures the point keys of pebble.
func pebbleImage(w *walker, v reflect.Value) (out *Image) {
	defer func() { // a closed database panics, and has no method that tells
		p := recover()
		if err, ok := p.(error); ok && strings.Contains(err.Error(), "pebble: closed") {
			out = w.fileStoreImage(library.Pebble, closedImage)
		} else if p != nil {
			panic(p)
		}
	}()

	// Only an indexed batch can be read together with its database.
	from := v.Addr()
	if batches := w.transactionsOn(library.Pebble, v); batches != nil {
		from = batches[0]
		if len(batches) > 1 || !from.Interface().(interface{ Indexed() bool }).Indexed() {
			return w.pendingWritesImage(library.Pebble, from)
		}
		w.survey.Uncommitted = append(w.survey.Uncommitted, "pebble.Batch")
	}

	results := callWithZeros(from.MethodByName("NewIter"))
	if len(results) > 1 && !results[1].IsNil() { // since version 1.1
		panic(results[1].Interface())
	}
	it := results[0].Interface().(interface {
		First() bool
		Next() bool
		Key() []byte
		Value() []byte
		Error() error
		Close() error
	})
	defer it.Close()

	var rows []Part
	for ok := it.First(); ok; ok = it.Next() {
		rows = append(rows, w.row(it.Key(), it.Value()))
	}
	if err := it.Error(); err != nil {
		panic(err)
	}
	return w.fileStoreImage(library.Pebble, join(Table, rows))
}

// callWithZeros calls a function with the zero value of each parameter.
func callWithZeros(f reflect.Value) []reflect.Value {
	arguments := make([]reflect.Value, f.Type().NumIn())
	for i := range arguments {
		arguments[i] = reflect.Zero(f.Type().In(i))
	}
	return f.Call(arguments)
}

// makeCallback returns a function value of type t that passes its arguments to f and returns a nil error.
func makeCallback(t reflect.Type, f func([]reflect.Value)) reflect.Value {
	return reflect.MakeFunc(t, func(args []reflect.Value) []reflect.Value {
		f(args)
		return []reflect.Value{reflect.Zero(t.Out(0))}
	})
}
