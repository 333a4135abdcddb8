package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// ErrInterruptedTwice is the cause of a context that ended because of a second signal.
var ErrInterruptedTwice = errors.New("interrupted twice: everything was killed, there is no verdict")

// outputBroken tells whether nobody reads standard output or standard error any more.
func outputBroken() bool {
	streams := []unix.PollFd{{Fd: int32(os.Stdout.Fd())}, {Fd: int32(os.Stderr.Fd())}}
	if _, err := unix.Poll(streams, 0); err != nil {
		return false
	}
	return (streams[0].Revents|streams[1].Revents)&unix.POLLERR != 0
}

// together is within what time two signals count as one: timeout sends one to the program, and one to its group.
const together = 100 * time.Millisecond

// Interrupts gives a channel that is closed by the first signal to end, and a context that ends with the second. forget
// gives the signals back their usual meaning. Output into a closed pipe counts as a signal, so that it ends a run as cleanly as
// Ctrl-C; a connection that a killed replica broke raises the same signal and doesn't count.
func Interrupts(parent context.Context, told func()) (stop <-chan struct{}, ctx context.Context, forget func()) {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	first := make(chan struct{})
	ctx, cancel := context.WithCancelCause(parent)
	done := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		var before time.Time
		for n := 0; ; {
			select {
			case s := <-signals:
				if s == syscall.SIGPIPE && !outputBroken() || time.Since(before) < together {
					continue
				}
				if n++; n == 1 {
					close(first)
					if s != syscall.SIGPIPE {
						told()
					}
					before = time.Now() // telling may take a while, and the twin signal waits meanwhile
				} else if s != syscall.SIGPIPE {
					cancel(ErrInterruptedTwice)
				}
			case <-done:
				return
			}
		}
	}()
	return first, ctx, func() {
		signal.Stop(signals)
		close(done)
		<-ended
		cancel(nil)
	}
}
