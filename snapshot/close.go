package snapshot

import "fmt"

// errStoreClosed ends a checkpoint or merge that was under way when the store was closed.
var errStoreClosed = fmt.Errorf("given up, the store was closed: %w", ErrClosed)

// Close gives up what is being written from the local state and what is being merged: both end soon, with an error that matches
// ErrClosed, and leave nothing behind. Close waits for the merge in the background, and may be called again. A checkpoint that is
// published stays readable, so that whoever uses the store can end after it.
func (s *Store) Close() error {
	s.mu.Lock() // no merge begins after it
	s.closed.Store(true)
	s.mu.Unlock()
	s.merges.Wait()
	return nil
}

// halted gives an error once the store is closed. Whatever writes for long asks it now and then.
func (s *Store) halted() error {
	if s.closed.Load() {
		return errStoreClosed
	}
	return nil
}

// newPageFile begins a page file in the sink's folder. Its writes end when the store is closed.
func (k *Sink) newPageFile() (*pageFileWriter, error) {
	w, err := newPageFileWriter(k)
	if err == nil {
		w.halted = k.store.halted
	}
	return w, err
}
