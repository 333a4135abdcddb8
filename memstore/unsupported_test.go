//go:build cgo

package memstore

import (
	"errors"
	"syscall"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
)

// needMarks skips where the kernel does not mark written pages.
func needMarks(t testing.TB) {
	t.Helper()
	// Old kernels reject UFFD_USER_MODE_ONLY (5.11) and UFFD_FEATURE_WP_ASYNC (6.7) when the descriptor is opened.
	// From any other call, EINVAL means that our arguments are wrong.
	if _, err := uffd(); errors.Is(err, syscall.EINVAL) {
		facility.Skip(t, err, facility.Userfaultfd)
	}
	facility.Require(t, tryOn(tryMarks), facility.Userfaultfd)
}

// needPagemap skips where the page tables cannot be read.
func needPagemap(t testing.TB) {
	t.Helper()
	facility.Require(t, tryOn(tryPrivate), facility.Pagemap)
}

// needSampler skips where the addresses of page faults cannot be sampled.
func needSampler(t testing.TB) {
	t.Helper()
	facility.Require(t, trySampler(), facility.PerfEvents)
}
