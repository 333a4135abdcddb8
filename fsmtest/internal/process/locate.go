package process

import (
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// locateTimeout ends the wait for a process that cannot answer, as during its initialization.
const locateTimeout = 2 * time.Second

// notingHold wraps onChange, which may be nil, so that it sets p.held.
func (p *Process) notingHold(onChange func(sandbox.Change) sandbox.Answer) func(sandbox.Change) sandbox.Answer {
	if onChange == nil {
		return nil
	}
	return func(c sandbox.Change) sandbox.Answer {
		p.changing.Lock() // onChange may start a goroutine for Locate before it returns
		defer p.changing.Unlock()

		answer := onChange(c)
		if answer == sandbox.Hold && p.held == [3]uint64{} {
			p.held = c.Call
		}
		return answer
	}
}

// Locate returns the place of the first call that Config.OnChange has held, or the zero Place if the process does not
// answer soon. It may run concurrently with any call, but OnChange must not wait for it.
func (p *Process) Locate() protocol.Place {
	found := make(chan protocol.Place, 1)
	go func() {
		defer close(found)
		p.changing.Lock()
		r := protocol.Request{Op: protocol.Locate, Held: p.held}
		p.changing.Unlock()

		if out, err := p.exchange(r); err == nil {
			found <- out.Place
		}
	}()

	select {
	case at := <-found:
		return at
	case <-time.After(locateTimeout):
		return protocol.Place{}
	}
}
