package process

import (
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// Limit says when a call hangs.
type Limit struct {
	Time time.Duration
	// Suffices, which may be nil, reports whether a call that waits in this way hangs before that time.
	Suffices func(*protocol.Blocked) bool
}

// firstLook is the time after which the process is asked why a call has not returned, and lookEvery the time between
// further questions.
const firstLook, lookEvery = 200 * time.Millisecond, time.Second

// watch kills the process if a slow call hangs.
func (p *Process) watch(limit Limit, answered <-chan struct{}) {
	deadline := time.After(limit.Time - firstLook)
	diagnoses := make(chan *protocol.Blocked, 1)
	next := time.After(0)

	var last *protocol.Blocked
	for {
		select {
		case <-answered:
			return
		case <-deadline:
			p.kill(hung(last, fmt.Sprint("did not return within ", limit.Time)))
			return
		case <-next:
			go func() { diagnoses <- p.diagnose() }() // a process that spins in C may never answer
		case last = <-diagnoses:
			if last != nil && limit.Suffices != nil && limit.Suffices(last) && !isClosed(answered) {
				p.kill(hung(last, "did not return"))
				return
			}
			next = time.After(lookEvery)
		}
	}
}

func (p *Process) diagnose() *protocol.Blocked {
	out, err := p.exchange(protocol.Request{Op: protocol.Diagnose})
	if err != nil {
		return nil
	}
	return out.Blocked
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func hung(b *protocol.Blocked, reason string) *Ended {
	if b != nil {
		reason = "blocked in " + b.State
	}
	return &Ended{Reason: reason, Hung: true, Blocked: b}
}
