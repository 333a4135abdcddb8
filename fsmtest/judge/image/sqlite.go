package image

import (
	"context"
	"database/sql"
	"errors"
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// sqliteImage captures the schema and rows of the SQLite database behind an sql.DB. It sends no query to a driver of
// another database, and waits for no lock.
func sqliteImage(w *walker, v reflect.Value) *Image {
	db := v.Addr().Interface().(*sql.DB)
	if !hasSQLiteDriver(db) {
		panic("its driver is not for SQLite")
	}

	// A connection in use may have a transaction that has locked the database. The second walk reads through it.
	if w.survey != nil && !w.isSecond && db.Stats().InUse > 0 {
		w.needsSecond = true
		return skippedImage
	}
	if w.isSecond && w.pools == nil {
		w.readHeldConnections()
	}
	if known := w.pools[db]; known != nil {
		return known
	}
	return w.sqlite(db)
}

// wrapperDepth bounds the wrappers around a driver or its connection, as for tracing.
const wrapperDepth = 2

func hasSQLiteDriver(db *sql.DB) bool { return isSQLite(reflect.ValueOf(db.Driver()), wrapperDepth) }

// isSQLite reports whether v is a driver for SQLite, or wraps one within the given depth.
func isSQLite(v reflect.Value, depth int) bool {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
		return false
	}

	found := library.Of(v.Type().PkgPath()).Store == library.SQLite
	for i := 0; i < v.NumField() && depth > 0 && !found; i++ {
		found = isSQLite(v.Field(i), depth-1)
	}
	return found
}

// sqlite returns the image of an SQLite database, and leaves its pool as it was. It panics if it cannot read it.
func (w *walker) sqlite(db *sql.DB) *Image {
	pool := db.Stats()
	conn, isNew, err := connect(db)
	switch {
	case err != nil && err.Error() == "sql: database is closed":
		return w.fileStoreImage(library.SQLite, closedImage)
	case err != nil:
		panic(err)
	}
	defer conn.Close()

	// A new connection to ":memory:" has a new database, which the machine must not get from the pool.
	if isNew {
		defer discard(conn)
	}
	defer failAtCacheLocks(conn)()

	// Behind a wrapped driver, an exclusive lock may make each read wait for the busy timeout.
	return w.sqliteFile(conn, isNew && pool.InUse > 0)
}

// sqliteFile returns the image of a connection's main database. Two handles of one file share that image. isExtra is
// set if conn is a new connection, opened while the machine holds another.
func (w *walker) sqliteFile(conn querier, isExtra bool) *Image {
	defer w.suspendWaiting(conn)()

	file, err := w.fileOf(conn)
	if err != nil {
		panic(err)
	}
	if known := w.files[file]; known != nil && file != "" {
		return known
	}

	// An empty schema in memory may mean that the new connection has got a database of its own, and not the machine's.
	parts := w.sqliteTables(conn)
	if isExtra && file == "" && len(parts[0].Parts) == 0 {
		panic("the machine holds the connection with its database")
	}
	w.files[file] = w.fileStoreImage(library.SQLite, join(Table, parts).with(namedParts))
	return w.files[file]
}

// suspendWaiting makes the statements of conn fail at a lock, until resume is called.
func (w *walker) suspendWaiting(conn querier) (resume func()) {
	timeout := w.query(conn, "PRAGMA busy_timeout").Parts[0].Parts[0].Text
	w.query(conn, "PRAGMA busy_timeout = 0")
	return func() { w.query(conn, "PRAGMA busy_timeout = "+timeout) }
}

// fileOf returns the file of a connection's main database, or "" for one in memory. Unlike a SELECT, the pragma leaves
// a transaction without a lock.
func (w *walker) fileOf(conn querier) (string, error) {
	databases, err := w.rows(conn, "PRAGMA database_list")
	if err != nil {
		return "", err
	}
	main := slices.IndexFunc(databases.Parts, func(row Part) bool { return row.Parts[1].Text == "main" })
	return databases.Parts[main].Parts[2].Text, nil
}

// query is like rows, but panics at an error. It has no deadline: no statement waits, and the walk counts the rows.
func (w *walker) query(conn querier, text string) *Image {
	rows, err := w.rows(conn, text)
	if err != nil {
		panic(err)
	}
	return rows
}

// querier is an sql.Conn or an sql.Tx.
type querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// rows returns the result of a query as an unordered list of records, since the rows of a table have no order.
func (w *walker) rows(db querier, query string) (out *Image, err error) {
	rows, err := db.QueryContext(context.Background(), query)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	columns, err := rows.Columns()
	if err != nil {
		return nil, err
	}

	var all []Part
	for rows.Next() {
		values, to := make([]any, len(columns)), make([]any, len(columns))
		for i := range values {
			to[i] = &values[i]
		}
		if err := rows.Scan(to...); err != nil {
			return nil, err
		}
		row := make([]Part, len(columns))
		for i, value := range values {
			row[i] = Part{"." + columns[i], w.walkAny(value)}
		}
		all = append(all, Part{Image: join(Record, row)})
	}
	return joinUnordered(all), rows.Err()
}
