//go:build linux && (amd64 || arm64)

package launcher

import (
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// A kernel before 5.19 answers the unknown flag with EINVAL.
func TestAnOldKernelDoesNotSupportWatch(t *testing.T) {
	runtime.LockOSThread() // the thread ends with the test, and its filter too
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	listener, err := installFilter([]unix.SockFilter{load(callOffset), jump(unix.BPF_JEQ, unix.SYS_SECCOMP, 0, 3),
		loadArg(1), jump(unix.BPF_JSET, unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, 0, 1), retErrno(unix.EINVAL),
		ret(allow)}, false)
	if err != nil {
		t.Skip("no filter can be installed:", err)
	}
	defer unix.Close(listener)

	if SupportsWatch() {
		t.Error("the missing flag was not noticed")
	}
}
