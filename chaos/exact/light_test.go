//go:build linux && amd64

package exact

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// TestLightRunsAreExact: a program that is not traced repeats all the same, also when its threads come and go.
func TestLightRunsAreExact(t *testing.T) {
	needTracing(t)
	for _, name := range []string{"maps", "select", "random", "clock", "addresses", "threads"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var first string
			for i := range 4 {
				var out bytes.Buffer
				command := exec.Command(os.Args[0], "subject", name)
				command.Stdout, command.Stderr = &out, &out
				r, err := Start(command, Options{Seed: 1, Light: true})
				if err != nil {
					t.Fatal(err)
				}
				if err := r.Wait(); err != nil || len(r.Doubts()) > 0 {
					t.Fatalf("%v, doubts %q\n%s", err, r.Doubts(), &out)
				}
				if i == 0 {
					first = out.String()
				} else if out.String() != first {
					t.Fatalf("seed 1 gave two outputs:\n%s\n%s", first, &out)
				}
			}
		})
	}
}

// TestLightRunsDoNotKnowTheirPath: its length would decide what is allocated where.
func TestLightRunsDoNotKnowTheirPath(t *testing.T) {
	needTracing(t)
	var out bytes.Buffer
	command := exec.Command(os.Args[0], "subject", "path")
	command.Stdout = &out
	if err := must(Start(command, Options{Light: true})).Wait(); err != nil || out.String() != "/proc/self/exe" {
		t.Errorf("%v: %s", err, &out)
	}
}

func init() {
	subjects["faults"] = func() {
		const getTHPDisable = 42
		var usage syscall.Rusage
		_, _, sampling := syscall.RawSyscall6(sysPerfEventOpen, 0, 0, 0, 0, 0, 0)
		noHugePages, _, _ := syscall.RawSyscall6(syscall.SYS_PRCTL, getTHPDisable, 0, 0, 0, 0, 0)
		fmt.Print(syscall.Getrusage(syscall.RUSAGE_THREAD, &usage) == syscall.ENOSYS, sampling == syscall.ENOSYS,
			noHugePages, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	}
}

// TestLightRunsCannotCountPageFaults: the host decides their number.
func TestLightRunsCannotCountPageFaults(t *testing.T) {
	needTracing(t)
	var out bytes.Buffer
	command := exec.Command(os.Args[0], "subject", "faults")
	command.Stdout = &out
	if err := must(Start(command, Options{Light: true})).Wait(); err != nil || out.String() != "true true 1 <nil>" {
		t.Errorf("%v: %s", err, &out)
	}
}

// mergesPages returns 1 if KSM may merge all pages of the process.
func mergesPages() uintptr {
	const getMemoryMerge = 68
	on, _, _ := syscall.RawSyscall6(syscall.SYS_PRCTL, getMemoryMerge, 0, 0, 0, 0, 0)
	return on
}

func init() { subjects["merges"] = func() { fmt.Print(mergesPages()) } }

// TestLightRunsDoNotInheritKSM: it replaces cleared pages by the zero page whenever it gets to them.
func TestLightRunsDoNotInheritKSM(t *testing.T) {
	needTracing(t)
	before := mergesPages()
	if _, _, e := syscall.RawSyscall6(syscall.SYS_PRCTL, setMemoryMerge, 1, 0, 0, 0, 0); e != 0 {
		t.Skipf("the kernel has no KSM for whole processes: %v", e)
	}
	defer syscall.RawSyscall6(syscall.SYS_PRCTL, setMemoryMerge, before, 0, 0, 0, 0)

	var out bytes.Buffer
	command := exec.Command(os.Args[0], "subject", "merges")
	command.Stdout = &out
	if err := must(Start(command, Options{Light: true})).Wait(); err != nil || out.String() != "0" {
		t.Errorf("%v: %s", err, &out)
	}
}
