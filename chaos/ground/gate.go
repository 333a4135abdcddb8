package ground

import "sync"

// Gate guards a replica's I/O. While it is closed, the replica blocks like a stopped process.
type Gate struct {
	mu   sync.Mutex
	shut int
	free chan struct{} // closed when it opens; nil while it is open
}

// Close closes the gate. Each Close needs a matching Reopen.
func (g *Gate) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shut++; g.shut == 1 {
		g.free = make(chan struct{})
	}
}

func (g *Gate) Reopen() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shut--; g.shut == 0 {
		close(g.free)
		g.free = nil
	}
}

// Open reports whether a caller would pass the gate without waiting.
func (g *Gate) Open() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.shut == 0
}

// Pass waits until the gate is open. It returns false if given is closed first.
func (g *Gate) Pass(given <-chan struct{}) bool {
	jostle()
	for {
		g.mu.Lock()
		free := g.free
		g.mu.Unlock()
		if free == nil {
			select {
			case <-given:
				return false
			default:
				return true
			}
		}
		select {
		case <-free:
		case <-given:
			return false
		}
	}
}
