package image

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"testing"
)

// gatedConnector connects once its channel is closed, whatever the context says.
type gatedConnector struct {
	driver.Connector
	gate chan struct{}
}

func (c gatedConnector) Connect(context.Context) (driver.Conn, error) {
	<-c.gate
	return idleConn{}, nil
}

type idleConn struct{ driver.Conn }

func (idleConn) Close() error { return nil }

func TestOneStuckOpenDoesNotShortenAllLaterOnes(t *testing.T) {
	gate := make(chan struct{})
	db := sql.OpenDB(gatedConnector{gate: gate})
	defer db.Close()

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := openConnection(ended, db); err == nil || !openWasStuck.Load() {
		t.Fatalf("got %v, and the open counts as stuck: %t", err, openWasStuck.Load())
	}

	close(gate)
	conn, err := openConnection(t.Context(), db)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if openWasStuck.Load() {
		t.Error("the next open would get the short limit")
	}
}
