package sandbox

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// withListener installs a filter that allows everything, keeps its listener, and runs its arguments. It is in Perl,
// since Go would need package unsafe.
const withListener = `
	my ($prctl, $seccomp) = map { $_ + 0 } splice @ARGV, 0, 2;
	my $allow = pack "SCCL", 6, 0, 0, 0x7fff0000; # BPF_RET, SECCOMP_RET_ALLOW
	my $filter = pack "S x6 P", 1, $allow;
	syscall($prctl, 38, 1, 0, 0, 0) == 0 or die $!;  # PR_SET_NO_NEW_PRIVS
	syscall($seccomp, 1, 8, $filter) >= 0 or die $!; # SET_MODE_FILTER, NEW_LISTENER
	exit(system(@ARGV) != 0);`

func TestTakenListenerIsNamed(t *testing.T) {
	const inChild = "SANDBOX_TEST_HAS_LISTENER"
	h := newHost(t)
	c := h.command(t, "nothing", "")
	if os.Getenv(inChild) != "" {
		_, err := Run(t.Context(), c)
		if !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), "only seccomp listener, which WSL2") {
			t.Fatalf("got %v, want an error that names the listener", err)
		}
		return
	}

	h.run(t, "nothing", "") // skips on a host without a sandbox
	if _, err := exec.LookPath("perl"); err != nil {
		t.Skip("needs Perl")
	}
	child := exec.Command("perl", "-e", withListener, strconv.Itoa(unix.SYS_PRCTL), strconv.Itoa(unix.SYS_SECCOMP),
		c.Path, "-test.run=^"+t.Name()+"$")
	child.Env = append(child.Environ(), inChild+"=1")
	if output, err := child.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}

func TestUnreadableMemoryIsNamed(t *testing.T) {
	h := newHost(t)
	h.run(t, "nothing", "") // skips on a host without a sandbox

	// Without capabilities, the memory of an execute-only program cannot be read.
	program := filepath.Join(h.root, "program")
	binary, err := os.ReadFile("/proc/self/exe")
	if err := errors.Join(err, os.WriteFile(program, binary, 0o100)); err != nil {
		t.Fatal(err)
	}

	// This thread is the supervisor. It stays locked, so it ends with the test.
	runtime.LockOSThread()
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var none [2]unix.CapUserData
	if err := unix.Capset(&header, &none[0]); err != nil {
		t.Fatal(err)
	}

	for _, server := range []bool{false, true} {
		for action, isCause := range map[string]bool{"create": true, "socket": server, "fork": false, "nothing": false} {
			c := h.command(t, action, "mine")
			c.Path = program
			c.Server = server
			result, err := Run(t.Context(), c)
			isNamed := strings.Contains(result.Denied, "/proc/PID/mem")
			isUnreadable := strings.Contains(result.Unreadable, "/proc/PID/mem")
			if isNamed != isCause || isUnreadable != isCause || result.Succeeded != (action == "nothing") {
				t.Errorf("%s with Server %t: %+v, %v", action, server, result, err)
			}
		}
	}
}
