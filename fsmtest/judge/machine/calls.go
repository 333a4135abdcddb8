package machine

import (
	"encoding/json"
	"io"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/probe"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// batchingFSM and configurationStore are interfaces that older versions of raft lack.
type batchingFSM interface {
	ApplyBatch([]*raft.Log) []any
}

type configurationStore interface {
	StoreConfiguration(index uint64, configuration raft.Configuration)
}

// apply calls Apply or ApplyBatch.
func (s *server) apply(r *protocol.Request, out *protocol.Response) {
	logs := s.current.deliver(r)
	var answers []any
	takeProbes(r, out) // what has run before is not the entry's
	controlled(r, out, func() {
		defer takeProbes(r, out) // it may panic
		if r.Op == protocol.ApplyBatch {
			answers = s.current.fsm.(batchingFSM).ApplyBatch(logs)
		} else {
			answers = []any{s.current.fsm.Apply(logs[0])}
		}
	})

	// From here on, a panic is not the machine's.
	defer reportUnreadable(out)
	if r.CaptureAtOnce {
		s.early = s.readState(r)
	}
	for _, answer := range answers {
		out.Answers = append(out.Answers, image.Encode(s.Rule.Reply(answer)))
		if r.KeepsResults {
			s.keepResult(r.Op.String(), answer)
		}
	}
	delivered := s.current.delivered
	out.ChangesEntry = !r.IsReal && slices.ContainsFunc(delivered[len(delivered)-len(logs):], delivery.isChanged)
}

func takeProbes(r *protocol.Request, out *protocol.Response) {
	out.Kinds = probe.TakeKinds()
	if r.Covers {
		out.Blocks = probe.TakeBlocks()
	}
}

func (s *server) storeConfiguration(r *protocol.Request, out *protocol.Response) error {
	var members raft.Configuration
	if err := json.Unmarshal(r.Entries[0].Members, &members); err != nil {
		return err
	}
	controlled(r, out, func() { s.current.fsm.(configurationStore).StoreConfiguration(r.Entries[0].Index, members) })
	return nil
}

func (s *server) takeSnapshot(r *protocol.Request, out *protocol.Response) (err error) {
	controlled(r, out, func() { s.snapshot, err = s.current.fsm.Snapshot() })
	s.snapshotAt = r.Now
	out.IsNil = s.snapshot == nil
	s.hasSnapshot.Store(err == nil && !out.IsNil)
	return err
}

func (s *server) restore(r *protocol.Request, out *protocol.Response) (err error) {
	from := &source{left: r.Data, maxRead: r.MaxRead, fails: r.FailsRead}
	controlled(r, out, func() { err = s.current.fsm.Restore(&countingReader{wrapped: from}) })

	_ = from.Close() // raft does so too, and it cannot fail
	out.Unread = len(from.left)
	return err
}

// countingReader has the methods of the wrapper that raft puts around the reader of its SnapshotStore: those of
// raft.ReadCloserWrapper and raft.CountingReader, which older versions lack.
type countingReader struct {
	wrapped io.ReadCloser
	count   atomic.Int64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.wrapped.Read(p)
	c.count.Add(int64(n))
	return n, err
}

func (c *countingReader) Close() error                     { return c.wrapped.Close() }
func (c *countingReader) Count() int64                     { return c.count.Load() }
func (c *countingReader) WrappedReadCloser() io.ReadCloser { return c.wrapped }

// source is the reader of a snapshot.
type source struct {
	mu      sync.Mutex
	left    []byte
	maxRead int
	closed  bool
	// fails replaces io.EOF with the error of a faulty disk.
	fails bool
}

func (s *source) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return 0, os.ErrClosed
	case len(s.left) == 0 && s.fails:
		return 0, &os.PathError{Op: "read", Path: "state.bin", Err: syscall.EIO}
	case len(s.left) == 0:
		return 0, io.EOF
	}

	n := copy(p[:min(len(p), s.maxRead)], s.left)
	s.left = s.left[n:]
	return n, nil
}

func (s *source) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	return nil
}
