package cases

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A usual stress test: workers run until 100 ms are over.
func TestStress(t *testing.T) {
	var stop atomic.Bool
	var mu sync.Mutex
	var wg sync.WaitGroup
	m := map[int]int{}
	for range 2 {
		wg.Go(func() {
			for i := 0; !stop.Load(); i++ {
				mu.Lock()
				m[i%100]++
				mu.Unlock()
			}
		})
	}
	time.Sleep(100 * time.Millisecond)
	stop.Store(true)
	wg.Wait()
}
