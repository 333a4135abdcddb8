//go:build cgo

package memstore

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// perfEventID returns the kernel's unique ID of the perf event behind fd, or false if fd is not a perf event.
func perfEventID(fd int) (uint64, bool) {
	if to, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", fd)); to != "anon_inode:[perf_event]" {
		return 0, false
	}
	id, err := unix.IoctlGetInt(fd, unix.PERF_EVENT_IOC_ID)
	return uint64(id), err == nil
}

// sampleFault causes one fault on page and returns the samples.
func sampleFault(s *sampler, page []byte) (addrs []uintptr, complete bool) {
	s.start()
	_ = unix.Madvise(page, unix.MADV_DONTNEED)
	page[0]++
	return s.read(nil)
}

// After an overflow, the kernel writes a lost-samples record before the next sample. That spoils exactly one read.
func TestSampler_RecoversFromOverflow(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	needSampler(t)
	page, err := unix.Mmap(-1, 0, PageSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(page)
	s := threadSampler()
	s.turn(true)
	defer s.turn(false)
	for range 2 * samplerMost {
		_ = unix.Madvise(page, unix.MADV_DONTNEED)
		page[0]++
	}
	if _, complete := sampleFault(s, page); complete {
		t.Error("the first read after an overflow is complete")
	}
	if addrs, complete := sampleFault(s, page); !complete || !slices.Contains(addrs, addrOf(page)) {
		t.Errorf("the second read has %#x, complete: %v; want %#x", addrs, complete, addrOf(page))
	}
}

// TestEventsEndWithTheirThread runs threads that sample faults and end. The kernel reuses their IDs for new threads,
// which must get their own perf events.
func TestEventsEndWithTheirThread(t *testing.T) {
	needSampler(t)
	page, err := unix.Mmap(-1, 0, WasmPageSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(page)
	for range 20 {
		thread := make(chan int)
		events := map[int]uint64{} // the thread's events by descriptor
		go func() {
			runtime.LockOSThread() // and never unlocked: the thread ends with the goroutine
			s := threadSampler()
			s.turn(true)
			sampleFault(s, page) // an earlier test may have overflowed this thread's ring
			if addrs, ok := sampleFault(s, page); !ok || !slices.Contains(addrs, addrOf(page)) {
				t.Errorf("a new thread's sampler missed the fault at %#x: got %#x, complete: %v", addrOf(page), addrs, ok)
			}
			fds := []int{int(s.sampler)}
			if threadTrap() != nil {
				fds = append(fds, int(s.trap))
			}
			for _, fd := range fds {
				id, ok := perfEventID(fd)
				if !ok {
					t.Errorf("descriptor %d is not a perf event", fd)
				}
				events[fd] = id
			}
			thread <- unix.Gettid()
		}()
		number := <-thread
		if number == os.Getpid() {
			continue // the main thread stays
		}
		entry := fmt.Sprintf("/proc/self/task/%d", number)
		for deadline := time.Now().Add(time.Minute); ; runtime.Gosched() {
			if _, err := os.Stat(entry); err != nil {
				break
			}
			if time.Now().After(deadline) {
				t.Fatal("the thread of a goroutine that ended lives on")
			}
		}
		for fd, id := range events {
			if now, ok := perfEventID(fd); ok && now == id {
				t.Errorf("perf event %d is still open after its thread ended", id)
			}
		}
	}
}
