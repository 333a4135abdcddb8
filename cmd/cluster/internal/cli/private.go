package cli

import (
	"slices"
	"syscall"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// KeepPrivate makes all files private that this process and its children create from now on. A command calls it once
// it holds values of --data or of unit tests. The umask covers every kind of report, whichever process writes it.
//
// The user's tests would inherit it too, so call it after their recording.
func KeepPrivate() {
	const shared = 0o077
	syscall.Umask(syscall.Umask(shared) | shared)
}

// KeepPrivateLike calls KeepPrivate if any of the files from which a report is made is private.
func KeepPrivateLike(sources ...string) {
	if slices.ContainsFunc(sources, fsutil.IsPrivate) {
		KeepPrivate()
	}
}
