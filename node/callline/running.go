package callline

import (
	"context"
	"fmt"
	"sync"
)

// Running has the calls of one stream that have no outcome yet. The zero value is empty, and safe for concurrent use.
type Running struct {
	mu      sync.Mutex
	cancels map[uint64]context.CancelFunc
}

// Take acts on a line of the client. For a new call, it keeps cancel until End, and reports true. An error must end the
// stream.
func (r *Running) Take(line *Call, cancel context.CancelFunc) (isNew bool, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch other := r.cancels[line.ID]; {
	case line.IsCancel && other != nil:
		other()
		return false, nil
	case line.IsCancel: // it has crossed the call's outcome
		return false, nil
	case other != nil:
		return false, fmt.Errorf("two calls have the ID %d", line.ID)
	}

	if r.cancels == nil {
		r.cancels = map[uint64]context.CancelFunc{}
	}
	r.cancels[line.ID] = cancel
	return true, nil
}

// End frees a call's ID. It must precede the outcome, after which the client may use the ID again.
func (r *Running) End(id uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.cancels, id)
}
