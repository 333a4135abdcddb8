package sim

import (
	"fmt"
	"strings"
)

// IgnoreLeftGoroutines recovers from the panic by which testing/synctest reports that a bubble has ended with blocked
// goroutines. A test may leave behind goroutines that do not use a Client. They never run again.
// It must be deferred directly.
func IgnoreLeftGoroutines() {
	p := recover()
	if p != nil && !strings.HasPrefix(fmt.Sprint(p), "deadlock: main bubble goroutine has exited") {
		panic(p)
	}
}
