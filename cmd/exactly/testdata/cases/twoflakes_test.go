package cases

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Fails only by its tight deadline.
func TestDeadline(t *testing.T) {
	began := time.Now()
	for range 5 {
		time.Sleep(time.Millisecond)
	}
	if took := time.Since(began); took > 10*time.Millisecond {
		t.Error("took", took)
	}
}

// Fails by a true race.
func TestRace(t *testing.T) {
	var n atomic.Int32
	var wg sync.WaitGroup
	for range 2 {
		wg.Go(func() {
			v := n.Load()
			n.Store(v + 1)
		})
	}
	wg.Wait()
	if n.Load() != 2 {
		t.Error("an update was lost")
	}
}
