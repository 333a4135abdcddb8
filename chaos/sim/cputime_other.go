//go:build !unix

package sim

import "time"

// processorTime returns wall time, since CPU time is not available on this system.
func processorTime() time.Duration { return wallTime() }
