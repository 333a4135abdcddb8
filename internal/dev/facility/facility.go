package facility

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// Name is a facility, as .ci/host.c prints it.
type Name string

// The facilities that tests depend on.
const (
	Pagemap     Name = "pagemap"         // reading /proc/self/pagemap
	PagemapScan Name = "PAGEMAP_SCAN"    // Linux 6.7
	Userfaultfd Name = "userfaultfd"     // with asynchronous write protection, Linux 6.7
	Populate    Name = "MADV_POPULATE"   // Linux 5.14
	PerfEvents  Name = "perf_event_open" // that can raise SIGTRAP
	Ptrace      Name = "ptrace"          // with seccomp and process_vm_readv, on x86-64
	PidfdGetfd  Name = "pidfd_getfd"
	Personality Name = "personality" // turning address randomisation off
	Namespaces  Name = "namespaces"  // for an ordinary user
	Sandbox     Name = "sandbox"     // Landlock, and a seccomp filter with a listener
)

// Variable is the environment variable that lists the facilities whose tests must not skip.
const Variable = "LOCKSTEP_FACILITIES"

// Skip skips the test for a cause that shows the lack of one of the facilities. It fails if the host offers them all.
func Skip(t testing.TB, cause any, needs ...Name) {
	t.Helper()
	requireLack(t, cause, needs)
	t.Skipf("needs %v: %v", needs, cause)
}

// Require skips the test if Available returns false.
func Require(t testing.TB, probe error, needs ...Name) {
	t.Helper()
	if !Available(t, probe, needs...) {
		Skip(t, probe, needs...)
	}
}

// Available reports whether probe, the result of trying the facilities, is nil. It fails the test unless the error
// means that the host lacks or denies one of them.
func Available(t testing.TB, probe error, needs ...Name) bool {
	t.Helper()
	if probe == nil {
		return true
	}
	noTracer := slices.Contains(needs, Ptrace) && (runtime.GOOS != "linux" || runtime.GOARCH != "amd64")
	if !noTracer && !denied(probe) {
		t.Fatalf("probing %v: %v", needs, probe)
	}
	requireLack(t, probe, needs)
	return false
}

func requireLack(t testing.TB, cause any, needs []Name) {
	t.Helper()
	offered := strings.Fields(os.Getenv(Variable))
	if !slices.ContainsFunc(needs, func(n Name) bool { return !slices.Contains(offered, string(n)) }) {
		t.Fatalf("the host offers %v, but the test cannot use that: %v", needs, cause)
	}
}

// denied reports whether an error means that the kernel lacks or denies a facility. EINVAL does not: it usually means
// that the caller's arguments are wrong.
func denied(err error) bool {
	errno, _ := errors.AsType[syscall.Errno](err)
	switch errno {
	case syscall.EPERM, syscall.EACCES, // seccomp, a security module, a sysctl, or the memory lock limit of perf events
		syscall.EROFS,                      // a container's /proc/sys
		syscall.ENOSYS,                     // not built in, or seccomp
		syscall.ENODEV, syscall.EOPNOTSUPP, // no such perf event; gVisor returns ENODEV
		syscall.EBUSY,  // an outer seccomp filter has the only listener
		syscall.ENOENT, // no /proc/self/pagemap, or no such type of perf event
		syscall.ENOTTY: // no PAGEMAP_SCAN
		return true
	}
	return false
}
