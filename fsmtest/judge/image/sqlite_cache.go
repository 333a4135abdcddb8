package image

import (
	"reflect"
	"sync"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// A walk must not wait for a lock that the machine holds, since the machine may hold it until a later entry.
//
// If a statement meets the lock of another connection in a shared cache, the drivers on modernc.org/sqlite/lib wait for
// that connection. The busy timeout does not apply, and older versions ignore the context too. They wait only for the
// extended result code SQLITE_LOCKED_SHAREDCACHE. So a walk turns extended codes off while it uses a connection, and
// the statement fails with SQLITE_LOCKED.

// ExtendedResultCodes is the function Xsqlite3_extended_result_codes of modernc.org/sqlite/lib, which this package
// cannot import. A binary that has that library must set it before the first walk.
var ExtendedResultCodes any

// failAtCacheLocks makes the statements of an sql.Conn or an sql.Tx fail at a lock in a shared cache, until resume is
// called.
func failAtCacheLocks(conn querier) (resume func()) {
	if ExtendedResultCodes == nil {
		return func() {}
	}

	// The field dc is database/sql's wrapper of the driver's connection, ci, and is also the lock that guards it.
	pooled := accessible(reflect.ValueOf(conn).Elem().FieldByName("dc")).Interface().(sync.Locker)
	set := func(on int32) {
		pooled.Lock()
		defer pooled.Unlock()
		setExtendedCodes(accessible(reflect.ValueOf(pooled).Elem().FieldByName("ci")), on, wrapperDepth)
	}

	set(0)
	return func() { set(1) }
}

// setExtendedCodes turns extended result codes on or off, if v is a connection of such a driver, or wraps one within
// the given depth.
func setExtendedCodes(v reflect.Value, on int32, depth int) {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if v = reflect.Indirect(v); v.Kind() != reflect.Struct || ExtendedResultCodes == nil {
		return
	}
	v = addressable(v)

	if library.Of(v.Type().PkgPath()).Store != library.SQLite {
		for i := 0; i < v.NumField() && depth > 0; i++ {
			setExtendedCodes(accessible(v.Field(i)), on, depth-1)
		}
	} else if tls, db := v.FieldByName("tls"), v.FieldByName("db"); tls.IsValid() && db.Kind() == reflect.Uintptr {
		reflect.ValueOf(ExtendedResultCodes).Call([]reflect.Value{accessible(tls), accessible(db), reflect.ValueOf(on)})
	}
}
