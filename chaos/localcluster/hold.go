package localcluster

import (
	"errors"
	"syscall"
	"time"
)

// Hold ends a replica's process and waits for its exit. The replica is not restarted until Release. With a grace period
// above 0, the process is first asked to stop. Calls of Hold and Release for one replica must alternate.
func (c *Cluster) Hold(replica int, grace time.Duration) error {
	p := c.nodes[replica]
	p.mu.Lock()
	proc := p.proc
	p.released, p.endedByHold = make(chan struct{}), proc != nil
	p.mu.Unlock()
	if proc == nil {
		return nil
	}
	var err error
	if grace > 0 {
		err = errors.Join(proc.Signal(syscall.SIGTERM), proc.Signal(syscall.SIGCONT)) // it may be suspended
		select {
		case <-proc.Done():
		case <-time.After(grace):
		}
	}
	return errors.Join(err, proc.End(syscall.SIGKILL))
}

// Release lets a held replica start again, and waits until its process exists. It does nothing if the replica is not
// held.
func (c *Cluster) Release(replica int) error {
	p := c.nodes[replica]
	p.mu.Lock()
	if p.released == nil {
		p.mu.Unlock()
		return nil
	}
	spawned := make(chan struct{})
	close(p.released)
	p.released, p.spawned = nil, spawned
	p.mu.Unlock()
	select {
	case <-spawned:
		return nil
	case <-p.done:
		return p.failure()
	}
}

// restartsAfterHold reports whether Hold has caused the exit of the current process, and records that exit if so.
func (p *process) restartsAfterHold(exit string) bool {
	p.mu.Lock()
	held := p.endedByHold
	p.mu.Unlock()
	if held {
		p.end(ProcessRestarting, exit)
	}
	return held
}

// awaitReleaseLocked waits until the replica is not held, or is being stopped. It unlocks p.mu while it waits.
func (p *process) awaitReleaseLocked() {
	for p.released != nil && !p.asked {
		released := p.released
		p.mu.Unlock()
		select {
		case <-released:
		case <-p.stopping:
		}
		p.mu.Lock()
	}
}
