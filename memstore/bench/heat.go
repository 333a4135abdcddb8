package bench

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/memstore"
)

// Parameters of run.heat. A virtual machine returns free memory to its host after about two seconds. Touching that
// memory again costs ten times a normal first touch, which would be charged to whichever tracker happened to do it. To
// remove this noise, heat periodically touches and frees memory before it is needed. The garbage collector runs only at
// that time: its threads on other CPUs would need an interrupt for every page that a message protects or copies, which
// costs ten times as much as the rest. concurrentThread measures that cost separately.
const (
	heatEvery = time.Second
	heatBytes = 1 << 30
)

// heat touches and frees memory, so that the kernel has free pages that are backed by the virtual machine's host, and
// collects garbage. It is called between messages, and does nothing if it ran within the last heatEvery.
func (b *run) heat() {
	if time.Since(b.heated) < heatEvery {
		return
	}
	_, _ = touch(int(min(heatBytes, AvailableMemory()/4)))
	settleHeap()
	b.heated = time.Now()
}

// touch returns the time to write to newly allocated memory, in huge pages.
func touch(length int) (time.Duration, error) {
	b, err := unix.Mmap(-1, 0, length, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	if err != nil {
		return 0, fmt.Errorf("mmap: %w", err)
	}
	defer unix.Munmap(b)
	_ = unix.Madvise(b, unix.MADV_HUGEPAGE)
	s, _ := measure(func() error {
		for i := 0; i < len(b); i += memstore.PageSize {
			b[i] = 1
		}
		return nil
	})
	return s.CPU, nil
}
