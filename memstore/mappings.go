//go:build cgo

package memstore

import (
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

// mostMappings is how many mappings the kernel gives a process: vm.max_map_count. The engine, the runtime and the page
// store need some, and without them the process ends. So the trackers' signal handler takes at most half of them, and
// extents of checkpoint files a quarter.
var mostMappings = sync.OnceValue(func() int64 {
	const usual = 65530
	b, err := os.ReadFile("/proc/sys/vm/max_map_count")
	if err != nil {
		return usual
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64)
	if err != nil {
		return usual
	}
	return n
})

// mappingBudget counts mappings of all memories of the process.
type mappingBudget struct{ used atomic.Int64 }

// extentMappings is that of the extents of checkpoint files.
var extentMappings mappingBudget

// take returns n, or 0 where so many are not left.
func (b *mappingBudget) take(n int) int {
	if b.used.Add(int64(n)) > mostMappings()/4 {
		b.used.Add(-int64(n))
		return 0
	}
	return n
}

func (b *mappingBudget) give(n int) { b.used.Add(-int64(n)) }
