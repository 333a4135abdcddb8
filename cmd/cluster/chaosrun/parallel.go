package chaosrun

import (
	"runtime"

	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
)

// hostParallel returns the default number of concurrent runs. Unlike runtime.NumCPU, it follows a container's limits.
func hostParallel() int { return parallelWithin(runtime.GOMAXPROCS(0), hostlimit.Memory()) }

func parallelWithin(cpus int, memory int64) int {
	const perRun = 1 << 30 // the heap that a simulation may reach before it collects more often
	return int(max(1, min(int64(cpus), memory/perRun)))
}
