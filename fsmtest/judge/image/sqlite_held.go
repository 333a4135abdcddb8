package image

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// A machine may hold an sql.Tx or an sql.Conn between entries, with writes that no other connection can see. This file
// finds the connection that has such writes, and reads the database through it. It runs in the second walk
// (transactions.go).

// sqliteID identifies an SQLite database: by its file, which several pools may share, or else by its pool.
type sqliteID struct {
	file string
	pool *sql.DB
}

// heldConnection is an sql.Tx or an sql.Conn of the machine's.
type heldConnection struct {
	querier
	pool *sql.DB
}

// readHeldConnections reads the SQLite databases of which the machine holds connections, into w.pools and w.files.
func (w *walker) readHeldConnections() {
	w.pools = map[*sql.DB]*Image{}
	groups := map[sqliteID][]heldConnection{}
	seen := map[address]bool{}
	for _, tx := range w.transactions {
		if tx.store != library.SQLite || !hasSQLiteDriver((*sql.DB)(tx.db)) {
			continue
		}

		held := heldConnection{querier: tx.handle.Interface().(querier), pool: (*sql.DB)(tx.db)}
		defer failAtCacheLocks(held.querier)()

		// An sql.Tx may have been begun on a held sql.Conn, so each connection counts once. If the query fails, another
		// connection has locked this one out, and so this one is not the writer.
		connection := tx.handle.Elem().FieldByName("dc").UnsafePointer()
		file, err := w.fileOf(held)
		if err != nil || seen[connection] {
			continue
		}
		seen[connection] = true

		id := sqliteID{file: file}
		if id.file == "" {
			id.pool = held.pool
		}
		groups[id] = append(groups[id], held)
	}

	for id, group := range groups {
		out := w.readGroup(id.file, group)
		w.files[id.file] = out
		for _, held := range group {
			w.pools[held.pool] = out
		}
	}
}

// readGroup returns the image of one database, given the machine's connections to it. It returns nil if it finds none
// of them to be the writer, and has not read the database otherwise.
func (w *walker) readGroup(file string, group []heldConnection) *Image {
	// A database in memory has no file for an outside connection, so it must be read through a held connection.
	mayWrite := w.isInTransaction
	if file != "" {
		// Without a writer, an outside connection is better than a held one: a transaction that only reads may see an
		// old state, and a query would make an idle transaction take a lock.
		if out := w.readUnlessWriting(group); out != nil {
			return out
		}
		mayWrite = w.hasWriteLock
	}
	if len(group) > 1 {
		group = slices.DeleteFunc(slices.Clone(group), func(held heldConnection) bool { return !mayWrite(held) })
	}

	switch len(group) {
	case 0:
		return nil
	case 1:
		return w.sqliteFile(group[0], false)
	}
	return w.pendingWritesImage(library.SQLite, reflect.ValueOf(group[0].querier))
}

// isInTransaction reports whether conn has begun a transaction, in which BEGIN fails. It takes no lock.
func (w *walker) isInTransaction(conn querier) bool {
	_, err := w.rows(conn, "BEGIN")
	if err == nil {
		w.query(conn, "COMMIT")
	}
	return err != nil
}

// hasWriteLock reports whether conn is the connection that has locked its file. If none has, conn takes the lock.
func (w *walker) hasWriteLock(conn querier) bool {
	defer w.suspendWaiting(conn)()
	_, err := w.rows(conn, "PRAGMA incremental_vacuum(1)") // a write that changes no data
	return err == nil
}

// readUnlessWriting returns the image of a file, or nil if a connection has its write lock. It connects outside the
// machine's pools, which may be full. It tries the settings of each pool, since a read-only connection does not notice
// the lock.
func (w *walker) readUnlessWriting(group []heldConnection) *Image {
	var outside *sql.Conn
	for _, held := range group {
		pool := sql.OpenDB(outsideConnector{held.pool})
		defer pool.Close()

		var err error
		if outside, _, err = connect(pool); err != nil { // a writer may lock out new connections
			return nil
		}
		defer outside.Close()
		defer failAtCacheLocks(outside)()
		if _, err := w.rows(outside, "PRAGMA busy_timeout = 0"); err != nil {
			return nil
		}

		_, err = outside.ExecContext(context.Background(), "BEGIN IMMEDIATE; ROLLBACK")
		if err != nil && strings.Contains(err.Error(), "locked") {
			return nil
		}
	}
	return w.sqliteFile(outside, false)
}

// outsideConnector opens connections with the driver and the settings of a pool, but outside that pool.
type outsideConnector struct{ pool *sql.DB }

var timeoutPragma = regexp.MustCompile(`busy_timeout\(\d+\)`)

func (c outsideConnector) Driver() driver.Driver { return c.pool.Driver() }

// Connect opens a connection that waits for no lock. If the pool has a connector of the driver's, the data source name
// is hidden, and its timeout stays as it is.
func (c outsideConnector) Connect(ctx context.Context) (driver.Conn, error) {
	connector := accessible(reflect.ValueOf(c.pool).Elem().FieldByName("connector")).Elem()
	if connector.Type().String() != "sql.dsnConnector" {
		return connector.Interface().(driver.Connector).Connect(ctx)
	}

	source := timeoutPragma.ReplaceAllString(connector.FieldByName("dsn").String(), "busy_timeout(0)")
	if reflect.TypeOf(c.Driver()).String() == "*sqlite3.SQLiteDriver" { // it waits by default; the first value wins
		file, options, _ := strings.Cut(source, "?")
		source = file + "?_timeout=0&" + options
	}
	return c.Driver().Open(source)
}
