//go:build linux && amd64

package exact

import (
	"fmt"
	"io"
)

// journal writes down what threads do, one event a line: two runs are the same as long as their journals are.
type journal struct {
	to io.Writer // nil: nobody reads it
}

func (j *journal) call(sc *scheduler, t *thread) {
	if j.to != nil {
		fmt.Fprintf(j.to, "%d thread %d call %d %x %x %x %x\n", sc.clock.now()-began, t.number, t.call(), t.argument(0), t.argument(1), t.argument(2), t.argument(3))
	}
}

func (j *journal) event(sc *scheduler, t *thread, what string, n int) {
	if j.to != nil {
		fmt.Fprintf(j.to, "%d thread %d %s %d\n", sc.clock.now()-began, t.number, what, n)
	}
}
