//go:build linux && amd64

package exact

import (
	"syscall"
	"testing"
)

// TestUnreachableIsNotTalking: a run stays exact if the system itself refuses a connection to another host.
func TestUnreachableIsNotTalking(t *testing.T) {
	for e, want := range map[syscall.Errno]bool{
		syscall.ENETUNREACH:  true, // there is only loopback
		syscall.EAFNOSUPPORT: true,
		0:                    false,
		syscall.EINPROGRESS:  false,
		syscall.ECONNREFUSED: false, // the other host has answered
		syscall.EHOSTUNREACH: false, // so may a router have
	} {
		if got := unreachable(int64(e)); got != want {
			t.Errorf("%v: %v", e, got)
		}
	}
}
