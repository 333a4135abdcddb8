package machine

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// sink passes the calls of Persist to the judge's sink. An encoder may write each field on its own, so writes that
// the judge has allowed in advance are collected.
type sink struct {
	server *server
	resume chan *protocol.Request
	// created is the clock of Snapshot. That of Persist also depends on the entries that were applied in between.
	created time.Time

	mu sync.Mutex
	// id is that of the request to answer next. It is 0 once Persist has returned.
	id      uint64
	room    int
	written []byte
}

func (s *server) persist(r *protocol.Request, out *protocol.Response) (err error) {
	to := &sink{server: s, resume: make(chan *protocol.Request, 1), created: s.snapshotAt, id: r.ID, room: r.Room}
	s.sink.Store(to)
	defer func() {
		to.mu.Lock()
		defer to.mu.Unlock()
		out.ID, out.Written = to.id, to.written
		to.id, to.room = 0, -1
	}()

	controlled(r, out, func() { err = s.snapshot.Persist(to) })
	return err
}

// ID has FileSnapshotStore's form, term-index-milliseconds. A machine may store it, so it depends only on the clock of
// Snapshot. Snapshots may be microseconds apart, so the term counts those, and later IDs sort last.
func (k *sink) ID() string {
	return fmt.Sprintf("%d-1-%d", k.created.UnixMicro(), k.created.UnixMilli())
}

func (k *sink) Write(p []byte) (int, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.written)+len(p) <= k.room {
		k.written = append(k.written, p...)
		return len(p), nil
	}

	if err := k.ask(protocol.SinkWrite, p); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (k *sink) Close() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.ask(protocol.SinkClose, nil)
}

func (k *sink) Cancel() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.ask(protocol.SinkCancel, nil)
}

// ask has the judge's sink make a call, after the collected writes, and returns its result.
func (k *sink) ask(method protocol.SinkMethod, data []byte) error {
	// Raft has closed the sink by now. Closing it again, as Release may, does nothing.
	if k.id == 0 && method == protocol.SinkWrite {
		return os.ErrClosed
	} else if k.id == 0 {
		return nil
	}

	k.server.respond(&protocol.Response{ID: k.id, Written: k.written, SinkCall: method, Data: data})
	r := <-k.resume
	k.id, k.room, k.written = r.ID, r.Room, nil
	if r.Error != "" {
		return errors.New(r.Error)
	}
	return nil
}
