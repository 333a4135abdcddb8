//go:build linux && amd64

package exact

import (
	"syscall"
	"testing"
)

// Before Linux 6.13, file times have the resolution of the timer interrupt. If the scheduler missed a change, it would
// not wait for the next interrupt, and the file's virtual time would depend on the host's speed.
func TestChangesWithoutWritesAreNoticed(t *testing.T) {
	for name, call := range map[string]uint64{
		"renameat": syscall.SYS_RENAMEAT, "unlinkat": syscall.SYS_UNLINKAT, "linkat": syscall.SYS_LINKAT,
		"symlinkat": syscall.SYS_SYMLINKAT, "ftruncate": syscall.SYS_FTRUNCATE, "fchmod": syscall.SYS_FCHMOD,
		"mkdirat": syscall.SYS_MKDIRAT,
	} {
		auditor := &callAuditor{mode: &mode{full: true}, files: new(fileClock)}
		caller := &thread{proc: new(process), regs: syscall.PtraceRegs{Orig_rax: call}}
		if !auditor.audit(caller) || !auditor.files.changedFiles() {
			t.Errorf("%s does not count as a change of files", name)
		}
	}
}
