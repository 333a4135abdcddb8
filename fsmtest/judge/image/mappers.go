package image

import (
	"database/sql/driver"
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// An SQL mapper, such as GORM, wraps a database in structs with caches and settings, which differ between correct
// machines. The walk goes through those structs to the database, and skips their other fields.

// isMapperInternal reports whether f is a cache or a setting of an SQL mapper: its struct t leads to a database, and f
// does not. The fields that lead to the database stay in paths, since directives name them. A mapper's structs that
// lead to no database, such as gorm.Model, are data.
func isMapperInternal(t reflect.Type, f reflect.StructField) bool {
	if !library.Of(t.PkgPath()).Is(library.Mapper) || !leadsToSQL(t, map[reflect.Type]bool{}) {
		return false
	}
	leadsBack := isOfGorm(t, "Statement") && f.Name == "DB"
	return leadsBack || !leadsToSQL(f.Type, map[reflect.Type]bool{})
}

// leadsToSQL reports whether t is a handle of an SQL database, or reaches one through the structs of mappers.
func leadsToSQL(t reflect.Type, seen map[reflect.Type]bool) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if isSQLHandle(t) {
		return true
	}
	if seen[t] || !library.Of(t.PkgPath()).Is(library.Mapper) {
		return false
	}

	seen[t] = true
	return anyField(t, 0, func(f reflect.StructField) bool { return leadsToSQL(f.Type, seen) })
}

// isSQLHandle reports whether t is a type of database/sql that runs queries, or an interface for those.
func isSQLHandle(t reflect.Type) bool {
	if t.Kind() == reflect.Interface {
		_, queries := t.MethodByName("QueryContext")
		return queries
	}
	return t.PkgPath() == "database/sql" && slices.Contains([]string{"Conn", "DB", "Stmt", "Tx"}, t.Name())
}

func isOfGorm(t reflect.Type, name string) bool {
	return t.PkgPath() == library.Gorm && t.Name() == name
}

// gormImage captures a gorm.DB, which is the type of both databases and transactions.
func gormImage(w *walker, v reflect.Value) *Image {
	if statement := v.FieldByName("Statement"); !statement.IsNil() {
		pool := statement.Elem().FieldByName("ConnPool")
		if _, isTransaction := pool.Interface().(driver.Tx); isTransaction {
			return w.transactionWithDB(v.FieldByName("Config").Elem().FieldByName("ConnPool"), v)
		}
	}
	return w.walkStruct(v, w.infoOf(v.Type()))
}
