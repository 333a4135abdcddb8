package machine

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"os"
	"sync"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// A real snapshot may be too large for a message, so it is in a file that the process has inherited.

const fileBuffer = 64 << 10

func (s *server) restoreFile(r *protocol.Request, out *protocol.Response) (err error) {
	file := os.NewFile(protocol.RestoreFD, "snapshot")
	defer file.Close()

	from := io.NopCloser(bufio.NewReader(file)) // the buffer of FileSnapshotStore
	controlled(r, out, func() { err = s.current.fsm.Restore(&countingReader{wrapped: from}) })
	return err
}

func (s *server) persistFile(r *protocol.Request, out *protocol.Response) (err error) {
	file := os.NewFile(protocol.PersistFD, "snapshot")
	defer file.Close()

	to := &fileSink{buffer: bufio.NewWriterSize(file, fileBuffer)}
	controlled(r, out, func() { err = s.snapshot.Persist(to) })
	if failed := to.Close(); failed != nil { // a full disk is no fault of the machine's
		out.Unreadable = failed.Error()
	}
	return cmp.Or(err, to.cancelled)
}

// fileSink is a raft.SnapshotSink. As in FileSnapshotStore, the first of Close and Cancel counts.
type fileSink struct {
	mu        sync.Mutex
	buffer    *bufio.Writer
	isClosed  bool
	cancelled error
}

// ID is constant: a process writes one such snapshot, and the drill compares those that were taken at different times.
func (*fileSink) ID() string { return "2-1-1" }

func (k *fileSink) Write(p []byte) (int, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.isClosed {
		return 0, os.ErrClosed
	}
	return k.buffer.Write(p)
}

func (k *fileSink) Close() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.isClosed = true
	return k.buffer.Flush()
}

func (k *fileSink) Cancel() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.isClosed {
		k.cancelled = errors.New("it has cancelled its sink")
	}
	k.isClosed = true
	return nil
}
