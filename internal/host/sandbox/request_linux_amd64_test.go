package sandbox

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestOlderCallsAreTranslated(t *testing.T) {
	const a, b, cwd = 0x1000, 0x2000, workingDir
	for _, c := range []struct {
		old, modern uint32
		args        [6]uint64
	}{
		{old: unix.SYS_OPEN, modern: unix.SYS_OPENAT, args: [6]uint64{cwd, a, b}},
		{old: unix.SYS_MKDIR, modern: unix.SYS_MKDIRAT, args: [6]uint64{cwd, a}},
		{old: unix.SYS_UNLINK, modern: unix.SYS_UNLINKAT, args: [6]uint64{cwd, a}},
		{old: unix.SYS_RENAME, modern: unix.SYS_RENAMEAT, args: [6]uint64{cwd, a, cwd, b}},
		{old: unix.SYS_LINK, modern: unix.SYS_LINKAT, args: [6]uint64{cwd, a, cwd, b}},
		{old: unix.SYS_SYMLINK, modern: unix.SYS_SYMLINKAT, args: [6]uint64{a, cwd, b}},
		{old: unix.SYS_CHMOD, modern: unix.SYS_FCHMODAT, args: [6]uint64{cwd, a}},
		{old: unix.SYS_LCHOWN, modern: unix.SYS_FCHMODAT2, args: [6]uint64{cwd, a, 0, unix.AT_SYMLINK_NOFOLLOW}},
	} {
		got := withModernCall(&request{call: c.old, args: [6]uint64{a, b}})
		if got.call != c.modern || got.args != c.args {
			t.Errorf("call %d became %d with %#x, want %d with %#x", c.old, got.call, got.args, c.modern, c.args)
		}
	}
}
