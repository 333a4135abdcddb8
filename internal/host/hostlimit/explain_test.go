package hostlimit

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestExplain(t *testing.T) {
	for err, want := range map[error]string{
		syscall.EMFILE: "ulimit -n",
		syscall.ENFILE: "fs.file-max",
		syscall.EFBIG:  "ulimit -f",
		syscall.ENOSPC: "df -i",
		syscall.EDQUOT: "quota -s",
		syscall.ENOMEM: "vm.max_map_count",

		&os.PathError{Op: "fork/exec", Path: "cluster", Err: syscall.EAGAIN}:       "ulimit -u",
		errors.New("mmap failed to reserve: Cannot allocate memory (os error 12)"): "ulimit -v",
		errors.New("fatal error: runtime: out of memory"):                          "ulimit -v",
	} {
		got := Explain(err)
		if !strings.Contains(got.Error(), want) || !errors.Is(got, err) || Explain(got) != got {
			t.Errorf("Explain(%q) = %q, want it wrapped once with %q", err, got, want)
		}
	}
	for _, err := range []error{nil, syscall.EIO, syscall.EAGAIN, errors.New("trapped: out of memory")} {
		if got := Explain(err); got != err {
			t.Errorf("Explain(%v) = %v", err, got)
		}
	}
}
