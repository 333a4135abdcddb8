//go:build cgo

package memstore

import (
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// refuseFaultCounts makes getrusage fail on the calling thread. The thread stays locked, so it ends with the test.
func refuseFaultCounts(t *testing.T, errno unix.Errno) {
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, Jf: 1, K: unix.SYS_GETRUSAGE},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(errno)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		t.Skip(err)
	}
	if _, _, e := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program))); e != 0 {
		t.Skip(e)
	}
}

// TestWritesAreFoundWithoutFaultCounts: a refused getrusage must not look like a message without page faults.
func TestWritesAreFoundWithoutFaultCounts(t *testing.T) {
	_, e, m := copyInTest(t, CopyInConfig{PerWrite: -1}, 64)
	refuseFaultCounts(t, unix.EPERM)
	for page := range 6 {
		if err := m.Begin(); err != nil {
			t.Fatal(err)
		}
		e.mem[page*PageSize]++
		if c, err := m.Commit(e.pages()); err != nil || len(c.Changed) != 1 {
			t.Fatalf("message %d: %d dirty pages, %v; want 1", page, len(c.Changed), err)
		}
	}
}
