//go:build !unix

package sim

import "time"

// cpuTime returns wall time, since CPU time is not available on this system.
func cpuTime() time.Duration { return wallTime() }
