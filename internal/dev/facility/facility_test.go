package facility

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// recorder notes how a test would have ended.
type recorder struct {
	testing.TB
	end string
}

func (r *recorder) Fatalf(format string, args ...any) { r.stop("fail: "+format, args) }
func (r *recorder) Skipf(format string, args ...any)  { r.stop("skip: "+format, args) }

func (r *recorder) stop(format string, args []any) {
	r.end = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestOnlyAMissingFacilitySkips(t *testing.T) {
	refused := fmt.Errorf("open: %w", syscall.EPERM)
	for name, c := range map[string]struct {
		probe   error
		offered string
		want    string
	}{
		"works":              {want: "ran"},
		"denied":             {probe: refused, want: "skip: needs [pagemap userfaultfd]"},
		"old kernel":         {probe: syscall.ENOTTY, want: "skip"},
		"one of two offered": {probe: refused, offered: "pagemap ptrace", want: "skip"},
		"both offered":       {probe: refused, offered: "pagemap userfaultfd ", want: "fail: the host offers"},
		"wrong arguments":    {probe: syscall.EINVAL, want: "fail: probing"},
		"too many files":     {probe: syscall.EMFILE, want: "fail: probing"},
		"wrong result":       {probe: errors.New("page 3 is not reported"), want: "fail: probing"},
	} {
		t.Setenv(Variable, c.offered)
		r, done := &recorder{TB: t, end: "ran"}, make(chan struct{})
		go func() {
			defer close(done)
			Require(r, c.probe, Pagemap, Userfaultfd)
		}()
		if <-done; !strings.HasPrefix(r.end, c.want) {
			t.Errorf("%s: %q, want %q", name, r.end, c.want)
		}
	}
}
