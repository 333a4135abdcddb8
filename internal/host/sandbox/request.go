//go:build linux && (amd64 || arm64)

package sandbox

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"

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

// text returns the string to which an argument points.
func (r *request) text(index int) (string, error) {
	memory, err := os.Open(fmt.Sprintf("/proc/%d/mem", r.thread))
	if err != nil {
		return "", err
	}
	defer memory.Close()

	buffer := make([]byte, unix.PathMax)
	n, _ := memory.ReadAt(buffer, int64(r.args[index])) // it fails at the end of the mapping, perhaps after the string
	text, _, ended := bytes.Cut(buffer[:n], []byte{0})
	if !ended {
		return "", errors.New("the string has no end")
	}
	return string(text), nil
}
