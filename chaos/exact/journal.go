//go:build linux && amd64

package exact

import (
	"fmt"
	"io"
)

// journal logs thread events, one per line. Two runs are identical for as long as their journals are.
type journal struct {
	clock *clock
	to    io.Writer // nil disables the journal
}

// call logs the system call that t is about to make, with its first four arguments.
func (j *journal) call(t *thread) {
	if j.to != nil {
		fmt.Fprintf(j.to, "%d thread %d call %d %x %x %x %x\n", j.clock.now()-epoch, t.number, t.call(),
			t.argument(0), t.argument(1), t.argument(2), t.argument(3))
	}
}

// event logs any other event of t. n is a detail, such as a signal's number or a call's result.
func (j *journal) event(t *thread, what string, n int) {
	if j.to != nil {
		fmt.Fprintf(j.to, "%d thread %d %s %d\n", j.clock.now()-epoch, t.number, what, n)
	}
}
