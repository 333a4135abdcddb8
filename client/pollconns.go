package client

import (
	"net/http"
	"sync"
	"time"
)

const (
	// pollIdleTime is how long a connection waits for the next poll.
	pollIdleTime = time.Second
	// maxSpares bounds pollConnections.spares.
	maxSpares = 256
)

// pollConnections gives each watch a transport of its own. A replica counts watches by their connections, so in a
// common pool, a new watch could take the place of a running one. The zero value is ready for use.
type pollConnections struct {
	mu sync.Mutex
	// spares are the copies of original that no watch has, newest last. A new watch can go on with their connections.
	original *http.Transport
	spares   []*http.Transport
	isClosed bool
}

// take returns the transport for a watch. If the calls have an *http.Transport, that is a copy without its limits.
func (p *pollConnections) take(calls http.RoundTripper) (_ http.RoundTripper, giveBack func()) {
	original, ok := calls.(*http.Transport)
	if !ok {
		return calls, func() {}
	}

	t := p.spare(original)
	if t == nil {
		t = original.Clone()
		t.MaxConnsPerHost = 0
		t.ResponseHeaderTimeout = 0
		t.IdleConnTimeout = pollIdleTime
	}
	return t, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.isClosed || p.original != original || len(p.spares) == maxSpares {
			t.CloseIdleConnections()
		} else {
			p.spares = append(p.spares, t)
		}
	}
}

// spare returns an unused copy of original, or nil.
func (p *pollConnections) spare(original *http.Transport) (t *http.Transport) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.original != original {
		p.original = original
		p.spares = nil
	}
	if last := len(p.spares) - 1; last >= 0 {
		t, p.spares = p.spares[last], p.spares[:last]
	}
	return t
}

func (p *pollConnections) closeAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isClosed = true
	for _, t := range p.spares {
		t.CloseIdleConnections()
	}
	p.spares = nil
}
