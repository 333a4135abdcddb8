package sandbox

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

var commandActions = map[string]func(arg string) error{
	"describe": func(string) error {
		dir, err := os.Getwd()
		fmt.Print(dir, " ", os.TempDir())
		return errors.Join(err, wantErrno(open("new", os.O_WRONLY|os.O_CREATE), unix.EPERM))
	},
	"deny twice": func(file string) error {
		_ = unix.Unlink(file)
		_, first := unix.Write(3, []byte("first returned, "))
		_ = os.Mkdir(file+".new", 0o700)
		_, second := unix.Write(4, []byte("second returned"))
		return errors.Join(first, second)
	},
	// Only a call that does nothing succeeds without a descriptor.
	"sync": func(string) error { return errors.Join(unix.Fsync(-1), unix.Fdatasync(-1)) },
}

// wantErrno returns an error unless err is errno.
func wantErrno(err error, errno unix.Errno) error {
	if errors.Is(err, errno) {
		return nil
	}
	return fmt.Errorf("got %v, want %w", err, errno)
}

func TestWorkDirAndEnv(t *testing.T) {
	h := newHost(t)
	h.options = Command{WorkDir: filepath.Dir(h.file), Env: []string{"TMPDIR=/other"}}

	result, output := h.run(t, "describe", "")
	if want := h.options.WorkDir + " /other"; !result.Succeeded || output != want {
		t.Errorf("%+v with the output %q, want %q", result, output, want)
	}
}

func TestOnDeniedPrecedesTheReturnOfEachCall(t *testing.T) {
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()

	var actions []string
	h := newHost(t)
	h.options = Command{Files: []*os.File{writer, writer}, OnDenied: func(d Denial) {
		actions = append(actions, d.Action[:len("remove")])
		fmt.Fprint(writer, "denied, ")
	}}
	result, output := h.run(t, "deny twice", h.file)
	writer.Close()

	order, _ := io.ReadAll(reader)
	if string(order) != "denied, first returned, denied, second returned" ||
		!slices.Equal(actions, []string{"remove", "create"}) {
		t.Errorf("the order is %q and the actions are %q: %+v, %s", order, actions, result, output)
	}
}

func TestSkipSync(t *testing.T) {
	for _, skip := range []bool{false, true} {
		h := newHost(t)
		h.options.SkipSync = skip
		if result, output := h.run(t, "sync", ""); result != (Result{Succeeded: skip}) {
			t.Errorf("with SkipSync %t: %+v, %s", skip, result, output)
		}
	}
}
