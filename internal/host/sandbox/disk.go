//go:build linux && (amd64 || arm64)

package sandbox

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

const (
	// diskFactor is the ratio of a server's disk to its memory. Each node in a test may preallocate its log.
	diskFactor = 4
	// diskInterval is the shortest time between two looks at the disk.
	diskInterval = 200 * time.Millisecond
	// diskRest is the ratio of that time to the length of a look, which grows with the number of files.
	diskRest = 20
)

func exceedDisk(maxBytes uint64) string {
	return fmt.Sprintf("use more than %d MiB of disk", maxBytes>>20)
}

// limitDisk reports a denial and kills a process once its files have grown by more than s.maxDisk. The caller must call
// stop once the process has ended.
//
// RLIMIT_FSIZE would not do: it counts the holes of sparse files, and stores map such files of several GiB.
func (s *supervisor) limitDisk(p *os.Process) (stop func()) {
	if s.maxDisk == 0 {
		return func() {}
	}

	// The program cannot open a file for writing before the supervisor serves.
	allowed := diskBytes(s.dir, p.Pid) + s.maxDisk

	ended, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for pause := diskInterval; ; {
			select {
			case <-ended:
				return
			case <-time.After(pause):
			}

			start := time.Now()
			if diskBytes(s.dir, p.Pid) > allowed {
				s.denials.add(Denial{Action: exceedDisk(s.maxDisk)})
				_ = p.Kill() // it may have ended
				return
			}
			pause = max(diskInterval, diskRest*time.Since(start))
		}
	}()

	return func() {
		close(ended)
		<-stopped
	}
}

// diskBytes returns the space that a folder uses, together with the output of a process and the deleted files that it
// has open. It skips what it cannot read, since files come and go meanwhile.
func diskBytes(dir string, pid int) (total uint64) {
	counted := map[[2]uint64]bool{}
	count := func(info fs.FileInfo) {
		stat := info.Sys().(*syscall.Stat_t)
		if id := [2]uint64{stat.Dev, stat.Ino}; !counted[id] {
			counted[id] = true
			total += uint64(stat.Blocks) * 512
		}
	}

	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			count(info)
		}
		return nil
	})

	descriptors := fmt.Sprintf("/proc/%d/fd/", pid)
	entries, _ := os.ReadDir(descriptors)
	for _, entry := range entries {
		info, err := os.Stat(descriptors + entry.Name())
		if err == nil && (entry.Name() == "1" || info.Sys().(*syscall.Stat_t).Nlink == 0) {
			count(info)
		}
	}
	return total
}
