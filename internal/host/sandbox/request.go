//go:build linux && (amd64 || arm64)

package sandbox

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// This file reads the arguments of a request. It uses /proc, since a container may deny process_vm_readv and
// pidfd_getfd.

// unknownPath stands for a path that cannot be read, as on a host that forbids all tracing. It is in no folder.
const unknownPath = "a file"

// path returns the absolute path for two arguments from index on: a directory's descriptor, and a name.
func (r *request) path(index int) string {
	name, err := r.text(index + 1)
	if err != nil {
		return unknownPath
	}
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}

	dir, err := r.descriptorPath(index)
	if err != nil {
		return unknownPath
	}
	return filepath.Join(dir, name)
}

// descriptorPath returns the path of the file whose descriptor is an argument.
func (r *request) descriptorPath(index int) (string, error) {
	fd := int32(r.args[index])
	if fd == unix.AT_FDCWD {
		return os.Readlink(fmt.Sprintf("/proc/%d/cwd", r.thread))
	}
	return os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", r.thread, fd))
}

// descriptorFile returns the entry in /proc for the descriptor in the first argument.
func (r *request) descriptorFile() string {
	return fmt.Sprintf("/proc/%d/fd/%d", r.thread, int32(r.args[0]))
}

// descriptorFlags returns the flags, such as O_NONBLOCK and O_CLOEXEC, of the descriptor in the first argument.
func (r *request) descriptorFlags() (flags int, err error) {
	_, flags, err = r.descriptorState()
	return flags, err
}

// descriptorState is like descriptorFlags, but also returns the offset in the file.
func (r *request) descriptorState() (offset int64, flags int, err error) {
	info, err := os.ReadFile(fmt.Sprintf("/proc/%d/fdinfo/%d", r.thread, int32(r.args[0])))
	if err == nil {
		_, err = fmt.Sscanf(string(info), "pos: %d\nflags: %o", &offset, &flags)
	}
	return offset, flags, err
}

// text returns the string to which an argument points.
func (r *request) text(index int) (string, error) {
	buffer, _ := r.memory(r.args[index], unix.PathMax) // it fails at the end of the mapping, perhaps after the string
	text, _, ended := bytes.Cut(buffer, []byte{0})
	if !ended {
		return "", errors.New("the string has no end")
	}
	return string(text), nil
}

// memory returns bytes of the program's memory. It returns fewer only with an error.
func (r *request) memory(address, length uint64) ([]byte, error) {
	memory, err := os.Open(fmt.Sprintf("/proc/%d/mem", r.thread))
	if err != nil {
		return nil, err
	}
	defer memory.Close()

	buffer := make([]byte, length)
	n, err := memory.ReadAt(buffer, int64(address))
	return buffer[:n], err
}

// permissionHint returns a suffix for a denied action whose arguments the host did not let us read, or "". Such a host
// is not ErrUnavailable, since a program that only computes and reads still runs there.
func (r *request) permissionHint(action string) string {
	isUnknown := action == unknownSocketUse || strings.HasSuffix(action, " "+unknownPath)
	if !isUnknown || action == describeCall(r.call) {
		return ""
	}
	if _, err := r.memory(0, 0); !errors.Is(err, os.ErrPermission) {
		return ""
	}
	return " (the sandbox needs permission to read /proc/PID/mem, which this host denies)"
}

// workingDir is AT_FDCWD as an argument.
const workingDir = 1<<64 + unix.AT_FDCWD

// as returns the request in the form of another call that affects the same files.
func (r *request) as(call uint32, args ...uint64) *request {
	other := request{id: r.id, thread: r.thread, call: call, arch: r.arch}
	copy(other.args[:], args)
	return &other
}
