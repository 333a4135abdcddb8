package simhttp

import (
	"bytes"
	"os"
	"sync"
	"time"
)

// pipe is one direction of a connection. Unlike io.Pipe, it has a buffer and deadlines. It is safe for concurrent use.
type pipe struct {
	// broken is closed when the connection has ended. What was written before that can still be read.
	broken <-chan struct{}

	mu   sync.Mutex
	data bytes.Buffer
	end  error // follows the data; nil while more may come
	// changed is closed and replaced when any field changes.
	changed                     chan struct{}
	readDeadline, writeDeadline time.Time
}

func newPipe(broken <-chan struct{}) *pipe {
	return &pipe{broken: broken, changed: make(chan struct{})}
}

// update calls change with the lock held, and wakes the waiting goroutines.
func (p *pipe) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	close(p.changed)
	p.changed = make(chan struct{})
}

// await waits until ready, which is called with the lock held, returns true. deadline points to a field of p.
func (p *pipe) await(deadline *time.Time, ready func() bool) error {
	for isBroken := false; ; {
		p.mu.Lock()
		isReady, until, changed := ready(), *deadline, p.changed
		p.mu.Unlock()

		var expired <-chan time.Time
		switch {
		case !until.IsZero() && !time.Now().Before(until):
			return os.ErrDeadlineExceeded
		case isReady:
			return nil
		case isBroken:
			return ErrReset
		case !until.IsZero():
			expired = time.After(time.Until(until))
		}

		select {
		case <-changed:
		case <-expired:
		case <-p.broken:
			isBroken = true // data may have come at the same instant
		}
	}
}

// write appends data, once fewer than window bytes are unread.
func (p *pipe) write(data []byte, window int) error {
	if err := p.await(&p.writeDeadline, func() bool { return p.data.Len() < window }); err != nil {
		return err
	}
	select {
	case <-p.broken:
		return ErrReset
	default:
	}
	p.update(func() { p.data.Write(data) })
	return nil
}

// finish makes reads return err after the data.
func (p *pipe) finish(err error) { p.update(func() { p.end = err }) }

func (p *pipe) awaitData() error {
	return p.await(&p.readDeadline, func() bool { return p.data.Len() > 0 || p.end != nil })
}

// take removes and returns all data, and the error that follows it. It does not wait.
func (p *pipe) take() (data []byte, end error) {
	p.update(func() {
		data, end = p.data.Bytes(), p.end
		p.data = bytes.Buffer{}
	})
	return data, end
}

// Read implements io.Reader.
func (p *pipe) Read(into []byte) (n int, err error) {
	if err := p.awaitData(); err != nil {
		return 0, err
	}
	p.update(func() {
		n, _ = p.data.Read(into)
		if p.data.Len() == 0 {
			err = p.end
		}
	})
	return n, err
}
