package image

import (
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// A machine may keep a transaction or a batch open between entries. Its writes belong to the state, but when they are
// committed does not. So Rule walks such a machine twice: the first walk finds the transactions, and the second reads
// each database through them.
//
// Only the transactions that the machine's fields reach count. Any other may be in use by another goroutine.

// transaction is an open transaction, a batch, a merge operator, or a connection that the machine has taken from its
// pool.
type transaction struct {
	// handle points to the library's struct.
	handle reflect.Value
	// store is the library.Store, such as library.Bolt.
	store string
	// db is the address of the database. It is nil for a batch that may be written to any database of the library.
	db address
}

// transactionImage stands for a transaction. It differs from no other value, since replicas may commit at other times.
var transactionImage = newUnread("(a transaction)")

// storeOfTransaction returns the library.Store whose transactions have the type t, or "".
func (r *compiledRule) storeOfTransaction(t reflect.Type) string {
	if t.Kind() != reflect.Struct {
		return ""
	}
	if db, ok := t.FieldByName("db"); ok && t.Name() == "Tx" && db.Type.Kind() == reflect.Pointer {
		if fork := db.Type.Elem(); fork.PkgPath() == t.PkgPath() && r.readsAsBolt(fork) {
			return library.Bolt
		}
	}
	if isMergeOperator(t) {
		return library.Badger
	}
	return library.StoreOfTransaction(t.PkgPath(), t.Name())
}

// leadsToTransaction reports whether findTransactions can find a transaction in a value of type t. seen has the types
// entered.
func (r *compiledRule) leadsToTransaction(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true

	switch t.Kind() {
	case reflect.Interface:
		return isStore(t.PkgPath()) || isSQLHandle(t)
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return r.leadsToTransaction(t.Elem(), seen)
	case reflect.Struct:
		leads := func(f reflect.StructField) bool { return r.leadsToTransaction(f.Type, seen) }
		return r.storeOfTransaction(t) != "" || !r.isProcessLocal(t) && anyField(t, 0, leads)
	}
	return false
}

// findTransactions notes the transactions in a value that the image leaves out.
func (w *walker) findTransactions(v reflect.Value) {
	if !v.IsValid() || w.survey == nil {
		return
	}
	t := v.Type()
	if info := w.infoOf(t); !info.hasTransactions || info.mark != "" {
		return
	}

	switch v.Kind() {
	case reflect.Interface:
		w.findTransactions(v.Elem())
	case reflect.Pointer:
		if at := (objectKey{typ: t, address: v.UnsafePointer()}); !w.searched[at] {
			w.searched[at] = true
			w.findTransactions(v.Elem())
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			w.findTransactions(v.Index(i))
		}
	case reflect.Map:
		for it := v.MapRange(); it.Next(); {
			w.findTransactions(it.Value())
		}
	case reflect.Struct:
		w.findInStruct(addressable(v))
	}
}

// findInStruct is findTransactions for a struct, which may itself be a transaction.
func (w *walker) findInStruct(v reflect.Value) {
	t := v.Type()
	if store := w.storeOfTransaction(t); store != "" {
		w.noteTransaction(store, v)
		return
	}

	for _, f := range w.infoOf(t).locks {
		w.locks.take(accessible(v.Field(f.index)), f)
	}
	for i := range t.NumField() {
		f := t.Field(i)
		if w.markOfField(t, f) == "" && f.Tag.Get("lockstep") != "-" && !isMapperInternal(t, f) {
			w.findInField(v, i)
		}
	}
}

// findInField is findTransactions for the i-th field of the struct v. If Rule.Scratch names the field, its writes are
// not read, and only the survey mentions them.
func (w *walker) findInField(v reflect.Value, i int) {
	f, value := v.Type().Field(i), accessible(v.Field(i))
	if w.survey == nil || !w.isScratch(v.Type(), f) {
		w.findTransactions(value)
		return
	}

	if tx := reflect.Indirect(value); tx.IsValid() && mayHaveWrites(w.storeOfTransaction(tx.Type()), tx) {
		name := w.nameOf(v.Type()) + "." + f.Name
		w.survey.Skipped = append(w.survey.Skipped, "writes in "+name+" that the next command discards")
	}
}

// isScratch reports whether Rule.Scratch names the field f of t.
func (r *compiledRule) isScratch(t reflect.Type, f reflect.StructField) bool {
	return slices.Contains(r.Scratch, t.PkgPath()+"."+withoutArguments(t.Name())+"."+f.Name)
}

// noteTransaction records the transaction v, and asks for a second walk, if v may have writes.
func (w *walker) noteTransaction(store string, v reflect.Value) {
	isKnown := func(tx transaction) bool { return tx.handle.Equal(v.Addr()) }
	if w.isSecond || !mayHaveWrites(store, v) || slices.ContainsFunc(w.transactions, isKnown) {
		return
	}

	tx := transaction{handle: v.Addr(), store: store}
	if db := v.FieldByName("db"); db.IsValid() {
		tx.db = db.UnsafePointer()
	}
	w.transactions = append(w.transactions, tx)
	w.needsSecond = true
}

// mayHaveWrites reports whether the transaction v can write, and is still open.
func mayHaveWrites(store string, v reflect.Value) bool {
	// It reads the libraries' unexported fields. has reports whether a field is set.
	has := func(name string) bool {
		f := v.FieldByName(name)
		return f.IsValid() && !f.IsZero() && (f.Kind() != reflect.Map && f.Kind() != reflect.Slice || f.Len() > 0)
	}

	switch store {
	case library.Bolt:
		return has("db") && has("writable") && !has("managed") // a managed transaction belongs to a running Update
	case library.Badger:
		if has("txn") { // a WriteBatch
			return mayHaveWrites(store, v.FieldByName("txn").Elem())
		}
		return isMergeOperator(v.Type()) || has("pendingWrites") && !has("discarded")
	case library.Pebble:
		return has("count") && !has("applied")
	case library.LevelDB:
		return has("data") || has("db") && !has("closed")
	case library.GoMemDB:
		return has("modified")
	case library.SQLite:
		return has("db") && !has("done")
	}
	return false // BuntDB writes in place, and undoes that in a rollback
}

// transactionsOn returns the handles of the transactions on the database v. The first walk gets none.
func (w *walker) transactionsOn(store string, v reflect.Value) (handles []reflect.Value) {
	for _, tx := range w.transactions {
		if w.isSecond && tx.store == store && (tx.db == nil || tx.db == v.Addr().UnsafePointer()) {
			handles = append(handles, tx.handle)
		}
	}
	return handles
}

// pendingWritesImage returns the Unread image of a database that cannot be read through handle, the transaction that
// holds its writes.
func (w *walker) pendingWritesImage(store string, handle reflect.Value) *Image {
	w.survey.Pending = append(w.survey.Pending, handle.Type().Elem().String())
	w.survey.recordUnread(handle.Type().Elem())
	return w.fileStoreImage(store, newUnread("unread: writes are pending"))
}

// transactionWithDB returns the image of the transaction v, whose fields also lead to its database db. The first walk
// leaves the fields out. The second reads them only if the machine has no other path to db, so that the database
// appears once.
func (w *walker) transactionWithDB(db, v reflect.Value) *Image {
	if db.Kind() == reflect.Interface {
		db = db.Elem()
	}
	isReached := db.Kind() == reflect.Pointer &&
		w.seenByFirst[objectKey{typ: db.Type(), address: db.UnsafePointer()}] != nil
	if w.survey == nil || w.isSecond && !isReached {
		return w.walkStruct(v, w.infoOf(v.Type()))
	}

	w.needsSecond = true
	return onlyTransactions(w, v)
}

// onlyTransactions notes the transactions in v, and leaves out its other fields.
func onlyTransactions(w *walker, v reflect.Value) *Image {
	w.findTransactions(v)
	return transactionImage
}
