// Command finalizer loses an update in a rare order, while the runtime's goroutine for finalizers waits for its first turn.
package main

import (
	"os"
	"runtime"
	"sync"
	"sync/atomic"
)

func main() {
	n := new(atomic.Int64)
	runtime.SetFinalizer(n, func(*atomic.Int64) {})
	var all sync.WaitGroup
	for range 2 {
		all.Go(func() { n.Store(n.Load() + 1) })
	}
	if all.Wait(); n.Load() != 2 {
		os.Exit(1)
	}
}
