package image

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/library"
)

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

// readHeld reads the SQLite databases of which the machine holds connections, into w.pools and w.files.
func (w *walker) readHeld() {
	w.pools = map[*sql.DB]*Image{}
	groups := map[sqliteID][]heldConnection{}
	for _, tx := range w.transactions {
		if tx.store != library.SQLite || !hasSQLiteDriver((*sql.DB)(tx.db)) {
			continue
		}
		held := heldConnection{querier: tx.handle.Interface().(querier), pool: (*sql.DB)(tx.db)}
		id := sqliteID{file: w.fileOf(held)}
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

// readGroup returns the image of the database of some connections, or nil if they are of no use for that.
func (w *walker) readGroup(file string, group []heldConnection) *Image {
	// A transaction that only reads may see an old state, and a query would make an idle one take a lock.
	if file != "" {
		if out := w.readUnlessWriting(file, group[0].pool); out != nil {
			return out
		}
	}

	writers := slices.DeleteFunc(slices.Clone(group), func(held heldConnection) bool {
		return len(group) > 1 && w.query(held, "SELECT total_changes()").Parts[0].Parts[0].Text == "0"
	})

	// A transaction may have been begun on a held connection.
	connections := map[address]bool{}
	for _, held := range writers {
		connections[reflect.ValueOf(held.querier).Elem().FieldByName("dc").UnsafePointer()] = true
	}
	switch {
	case len(connections) == 1:
		return w.sqliteFile(writers[0], false)
	case file == "": // one may only keep a shared database alive
		return nil
	}
	return w.unsettled(library.SQLite, reflect.ValueOf(group[0].querier))
}

// readUnlessWriting returns the image of a file, or nil if a connection has its write lock. It connects outside the
// machine's pool, which may be full.
func (w *walker) readUnlessWriting(file string, pool *sql.DB) *Image {
	// With a rollback journal, the writer may lock out even the opening of a connection.
	if journal, err := os.Stat(file + "-journal"); err == nil && journal.Size() > 0 {
		return nil
	}

	connector := open(reflect.ValueOf(pool).Elem().FieldByName("connector")).Interface().(driver.Connector)
	outside := sql.OpenDB(struct{ driver.Connector }{connector}) // without its method Close
	defer outside.Close()

	ctx := context.Background()
	conn, err := outside.Conn(ctx)
	if err != nil {
		return nil
	}
	defer conn.Close()

	w.query(conn, "PRAGMA busy_timeout = 0")
	if _, err := conn.ExecContext(ctx, "BEGIN IMMEDIATE"); err == nil {
		w.query(conn, "ROLLBACK")
	} else if strings.Contains(err.Error(), "locked") {
		return nil
	}
	return w.sqliteFile(conn, false)
}
