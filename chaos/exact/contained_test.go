//go:build linux && amd64

package exact

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
)

// containerFilter answers calls as Docker's default profile does to a container without privileges, where it matters to
// Start or to what it runs. It refuses other calls too, if asked to.
func containerFilter(others ...uint32) []byte {
	const refuse, noPermission, noSuchCall = 0x50000, 1, 38 // SECCOMP_RET_ERRNO, EPERM, ENOSYS
	const nr, first = 0, 16
	var p []byte
	add := func(code uint16, yes, no uint8, k uint32) {
		p = binary.LittleEndian.AppendUint16(p, code)
		p = binary.LittleEndian.AppendUint32(append(p, yes, no), k)
	}
	add(bpfLoad, 0, 0, nr)
	add(bpfJumpIfEqual, 0, 1, sysClone3)
	add(bpfReturn, 0, 0, refuse|noSuchCall)
	const unshare, setns, perf, bpf, kcmp, userfaultfd, madvise, rings = 272, 308, 298, 321, 312, 323, 440, 425
	for _, call := range append(others, sysPidfdGetfd, unshare, setns, perf, bpf, kcmp, userfaultfd, madvise, rings, syscall.SYS_MOUNT) {
		add(bpfJumpIfEqual, 0, 1, call)
		add(bpfReturn, 0, 0, refuse|noPermission)
	}
	add(bpfJumpIfEqual, 1, 0, syscall.SYS_PERSONALITY)
	add(bpfReturn, 0, 0, retAllow)
	add(bpfLoad, 0, 0, first)
	for _, permitted := range []uint32{0, 8, 0x20000, 0x20008, 0xffffffff} {
		add(bpfJumpIfEqual, 0, 1, permitted)
		add(bpfReturn, 0, 0, retAllow)
	}
	add(bpfReturn, 0, 0, refuse|noPermission)
	return p
}

// contain starts a command whose calls, and those of all that it starts, go through containerFilter.
func contain(command *exec.Cmd, others ...uint32) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	command.SysProcAttr.Ptrace = true
	if err := command.Start(); err != nil {
		return err
	}
	id := command.Process.Pid
	if _, _, err := waitForStop(oneThread, id, 0); err != nil {
		return err
	}
	m, err := newImage(id)
	if err != nil {
		return err
	}
	at, err := m.writeFilter(containerFilter(others...))
	if err != nil {
		return err
	}
	const setFilter = 1
	if _, err := m.in.call(sysSeccomp, setFilter, 0, at); err != nil {
		return err
	}
	if err := m.in.restore(); err != nil {
		return err
	}
	return syscall.PtraceDetach(id)
}

// starts runs another subject exactly, and says what came of it.
func starts() {
	for range 2 {
		command := exec.Command(os.Args[0], "subject", os.Args[3])
		command.Stdout, command.Stderr = os.Stdout, os.Stdout
		r, err := Start(command, Options{Seed: 5, Light: true})
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(r.Wait(), r.Doubts(), r.Lacks())
	}
	_, fixed := fixAddresses()
	fmt.Println("fixed addresses:", fixed)
}

// asOrdinaryUser returns a command that runs a copy of this binary, as nobody if this is root, and its user's ID.
func asOrdinaryUser(t *testing.T, args ...string) (command *exec.Cmd, user int) {
	folder := must(os.MkdirTemp("", "contained")) // t.TempDir is for the owner alone
	t.Cleanup(func() { os.RemoveAll(folder) })
	program := filepath.Join(folder, "program")
	must(0, os.WriteFile(program, must(os.ReadFile(os.Args[0])), 0o755))
	must(0, os.Chmod(folder, 0o755))
	command, user = exec.Command(program, args...), os.Getuid()
	command.Dir, command.SysProcAttr = folder, &syscall.SysProcAttr{}
	if user == 0 {
		const nobody = 65534
		command.SysProcAttr.Credential, user = &syscall.Credential{Uid: nobody, Gid: nobody}, nobody
	}
	return command, user
}

// TestInAContainer: runs are exact for an ordinary user, where the system neither fixes addresses nor hands out others'
// descriptors.
func TestInAContainer(t *testing.T) {
	needTracing(t)
	for _, subject := range []string{"addresses", "sockets", "children"} {
		command, _ := asOrdinaryUser(t, "subject", "starts", subject)
		var out bytes.Buffer
		command.Stdout, command.Stderr = &out, &out
		if err := contain(command); err != nil {
			t.Fatalf("%s: %v", subject, err)
		}
		ended := command.Wait()
		runs, _, found := bytes.Cut(out.Bytes(), []byte("fixed addresses: false\n"))
		if half := len(runs) / 2; ended != nil || !found || !bytes.Equal(runs[:half], runs[half:]) || !bytes.HasSuffix(runs, []byte("<nil> [] [fixed addresses (personality)]\n")) {
			t.Errorf("%s: %v\n%s", subject, ended, &out)
		}
	}
}

// TestMissingPermissionIsNamed: the error says what the system does not permit.
func TestMissingPermissionIsNamed(t *testing.T) {
	needTracing(t)
	for name, call := range map[string]uint32{"ptrace": syscall.SYS_PTRACE, "seccomp": sysSeccomp, "process_vm_readv": sysProcessVMReadv} {
		command := exec.Command(os.Args[0], "subject", "starts", "exit")
		command.SysProcAttr = &syscall.SysProcAttr{}
		var out bytes.Buffer
		command.Stdout, command.Stderr = &out, &out
		if err := contain(command, call); err != nil {
			t.Fatal(err)
		}
		ended := command.Wait()
		if first, _, _ := bytes.Cut(out.Bytes(), []byte("\n")); ended != nil || !bytes.Contains(first, []byte("("+name+")")) {
			t.Errorf("without %s: %v\n%s", name, ended, &out)
		}
	}
}
