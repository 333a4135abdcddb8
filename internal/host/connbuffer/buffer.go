package connbuffer

import (
	"bytes"
	"io"
	"runtime"
	"sync"
)

// fullBytes is the number of buffered bytes at which writers block.
const fullBytes = 1 << 20

// Buffer is a pipe with a buffer. The bytes of one Write stay together.
type Buffer struct {
	// mu guards the fields below. filled wakes the reader, drained the writers.
	mu              sync.Mutex
	filled, drained sync.Cond
	waiting         bytes.Buffer
	closed          bool
}

// New returns an empty Buffer.
func New() *Buffer {
	b := &Buffer{}
	b.filled.L, b.drained.L = &b.mu, &b.mu
	return b
}

// Write blocks while the buffer is full. It writes all of p, or nothing if the buffer is closed.
func (b *Buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.waiting.Len() >= fullBytes && !b.closed {
		b.drained.Wait()
	}
	return b.put(p)
}

// Offer is a non-blocking Write. It returns false if the buffer is full or closed.
func (b *Buffer) Offer(p []byte) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting.Len() >= fullBytes {
		return false
	}
	_, err := b.put(p)
	return err == nil
}

func (b *Buffer) put(p []byte) (int, error) {
	if b.closed {
		return 0, io.ErrClosedPipe
	}
	b.filled.Signal()
	return b.waiting.Write(p)
}

// Read blocks until there is data. It returns io.EOF when the buffer is closed and empty.
func (b *Buffer) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.waiting.Len() == 0 && !b.closed {
		b.filled.Wait()
	}
	if b.waiting.Len() < len(p) { // yield, so that runnable writers join this read
		b.mu.Unlock()
		runtime.Gosched()
		b.mu.Lock()
	}
	b.drained.Broadcast()
	return b.waiting.Read(p)
}

// Close makes pending and future writes fail. Buffered data can still be read.
func (b *Buffer) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	b.filled.Signal()
	b.drained.Broadcast()
	return nil
}
