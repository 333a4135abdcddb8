package httpapi

import (
	"context"
	"sync"
)

const (
	// StreamReplyBytes limits the total size of one stream's replies: the estimates for those still to come, plus those
	// that the client has not read yet.
	StreamReplyBytes = 64 << 20
	// FirstReplyGuess is the reply size assumed for a method that has not replied in this stream. It is the default
	// ReplyBytes.
	FirstReplyGuess = 2 << 20
	// Each reply smaller than a method's estimated reply size lowers the estimate by 1/replyDecay. So a method with
	// short replies can have 32 messages in flight at first, and wire.StreamWindow after about 900 replies.
	replyDecay = 256
	// maxGuesses is the most methods for which a stream keeps an estimated reply size.
	maxGuesses = 4096
)

// replyWindow delays a stream's messages while their replies would take too much memory. Every replica holds all
// replies of a round at once, and the leader keeps them until the client reads them. Reply sizes are unknown before the
// round runs, so each message reserves an estimate: about the size of its method's largest recent reply.
type replyWindow struct {
	// freed is signaled when the window stops being full.
	freed chan struct{}

	// mu guards the fields below.
	mu      sync.Mutex
	bytes   int
	guesses map[string]int // estimated reply size in bytes, by method
}

func newReplyWindow() *replyWindow {
	return &replyWindow{freed: make(chan struct{}, 1), guesses: make(map[string]int)}
}

// replyShare is one message's reservation in a replyWindow.
type replyShare struct {
	window *replyWindow
	method string
	bytes  int
}

// reserve waits until the window has room, and then reserves the estimated size of the method's reply. Only one
// goroutine at a time may call it.
func (w *replyWindow) reserve(ctx context.Context, method string) (*replyShare, error) {
	for {
		if s := w.tryReserve(method); s != nil {
			return s, nil
		}
		select {
		case <-w.freed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// tryReserve is like reserve, but returns nil if the window is full.
func (w *replyWindow) tryReserve(method string) *replyShare {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.bytes >= StreamReplyBytes {
		return nil
	}
	s := &replyShare{window: w, method: method}
	s.resizeLocked(w.guessLocked(method))
	return s
}

func (w *replyWindow) guessLocked(method string) int {
	if guess, ok := w.guesses[method]; ok {
		return guess
	}
	return FirstReplyGuess
}

// settle changes the reservation from the estimated size to the actual size of the answer. If the method has run, it
// also updates its estimate.
func (s *replyShare) settle(size int, hasRun bool) {
	w := s.window
	w.mu.Lock()
	defer w.mu.Unlock()
	s.resizeLocked(size)
	// Keep no estimate for a method that did not run: it may not exist, and its name may be of any length.
	if !hasRun {
		return
	}
	guess := w.guessLocked(s.method)
	if len(w.guesses) == maxGuesses {
		clear(w.guesses)
	}
	w.guesses[s.method] = max(size, guess-guess/replyDecay)
}

// release returns the reserved bytes to the window. It may be called more than once, and settle may still be called
// afterwards.
func (s *replyShare) release() {
	s.window.mu.Lock()
	defer s.window.mu.Unlock()
	s.resizeLocked(0)
}

func (s *replyShare) resizeLocked(bytes int) {
	w := s.window
	wasFull := w.bytes >= StreamReplyBytes
	w.bytes += bytes - s.bytes
	s.bytes = bytes

	if wasFull && w.bytes < StreamReplyBytes {
		select {
		case w.freed <- struct{}{}:
		default:
		}
	}
}
