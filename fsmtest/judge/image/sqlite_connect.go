package image

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"sync/atomic"
	"time"
)

// This file gets a connection from the machine's pool within a time limit. Until a later entry, the machine may hold
// all connections, or a lock that blocks a new connection.

const (
	// openTime is the limit on opening a connection.
	openTime = 2 * time.Second
	// stuckOpenTime replaces openTime while openWasStuck is set, since a search takes thousands of walks.
	stuckOpenTime = 20 * time.Millisecond
	// connectionTime is how long a walk waits for a connection, if the machine holds all of a pool's connections.
	connectionTime = 5 * time.Millisecond
)

// openWasStuck is set if a walk has given up on the last attempt to open a connection. The next success clears it, so
// that one stall of the host does not leave a healthy database with the short limit.
var openWasStuck atomic.Bool

// connect returns a connection of a pool, and reports whether it was opened for this call. It fails after a timeout.
func connect(db *sql.DB) (_ *sql.Conn, isNew bool, _ error) {
	pool := db.Stats()
	isFull := pool.MaxOpenConnections > 0 && pool.InUse >= pool.MaxOpenConnections
	isNew = pool.Idle == 0 && !isFull

	wait := openTime
	if isFull {
		wait = connectionTime
	} else if isNew && openWasStuck.Load() {
		wait = stuckOpenTime
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer time.AfterFunc(wait, cancel).Stop() // a deadline would read the machine's clock

	if isNew && ExtendedResultCodes != nil { // only modernc's library waits without a limit
		conn, err := openConnection(ctx, db)
		return conn, true, err
	}
	conn, err := db.Conn(ctx)
	return conn, isNew, err
}

// openConnection is like db.Conn, but also returns if ctx ends while the driver connects. A driver may run pragmas
// then, without a context, and those wait for an uncommitted change of the schema in a shared cache.
func openConnection(ctx context.Context, db *sql.DB) (*sql.Conn, error) {
	type result struct {
		conn *sql.Conn
		err  error
	}
	results := make(chan result)
	go func() {
		conn, err := db.Conn(ctx)
		select {
		case results <- result{conn, err}:
		case <-ctx.Done():
			if err == nil {
				discard(conn)
			}
		}
	}()

	select {
	case r := <-results:
		openWasStuck.Store(r.err != nil && ctx.Err() != nil)
		return r.conn, r.err
	case <-ctx.Done():
		openWasStuck.Store(true)
		return nil, ctx.Err()
	}
}

// discard closes a connection, and does not return it to its pool.
func discard(conn *sql.Conn) { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }
