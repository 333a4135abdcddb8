package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
)

// aborts holds the cleanup functions that run before a signal ends the process. Its lock is never released once a
// signal has arrived.
var aborts struct {
	sync.Mutex
	undo    []*func()
	signals chan os.Signal
}

// OnAbort registers cleanup for work that cannot be cancelled. If a termination signal arrives before done is called,
// undo runs concurrently with that work, and the signal then terminates the process. Calls may nest; the newest undo
// runs first.
func OnAbort(c *cobra.Command, undo func()) (done func()) {
	aborts.Lock()
	defer aborts.Unlock()
	if len(aborts.undo) == 0 {
		aborts.signals = make(chan os.Signal, 1)
		for _, s := range []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
			// Leave a signal ignored if the process started that way, as under nohup.
			if !signal.Ignored(s) {
				signal.Notify(aborts.signals, s)
			}
		}
		go abort(c, aborts.signals)
	}
	aborts.undo = append(aborts.undo, &undo)
	return func() {
		aborts.Lock()
		defer aborts.Unlock()
		if aborts.undo = slices.DeleteFunc(aborts.undo,
			func(f *func()) bool { return f == &undo }); len(aborts.undo) == 0 {
			signal.Stop(aborts.signals)
			close(aborts.signals)
		}
	}
}

func abort(c *cobra.Command, signals <-chan os.Signal) {
	s, came := <-signals
	if !came {
		return
	}
	aborts.Lock()
	said := make(chan struct{})
	go func() {
		defer close(said)
		SetStep(c, "")
		fmt.Fprintln(c.ErrOrStderr(), "interrupted")
	}()
	select {
	case <-said:
	case <-time.After(debounce):
		// Do not wait for the message to be printed: the write may block, for example on a pager.
	}
	for _, undo := range slices.Backward(aborts.undo) {
		(*undo)()
	}
	signal.Reset(s)
	_ = syscall.Kill(os.Getpid(), s.(syscall.Signal)) // a process may always signal itself
	time.Sleep(time.Second)
	// Still running, so the signal was already ignored when the process started. Exit explicitly.
	os.Exit(ExitUndecided)
}

// RemoveBusy tries to remove a file or directory to which another goroutine may still be writing. It gives up silently
// after a few attempts.
func RemoveBusy(path string) {
	const tries = 10
	for try := 0; try < tries && os.RemoveAll(path) != nil; try++ {
	}
}

// WithScratch calls do with a new temporary directory, and removes it afterwards, even after Ctrl-C.
func WithScratch(c *cobra.Command, do func(dir string) error) error { return WithScratchIn(c, "", do) }

// WithScratchIn is like WithScratch, below the directory parent unless that is "".
func WithScratchIn(c *cobra.Command, parent string, do func(dir string) error) error {
	dir, err := os.MkdirTemp(parent, "lockstep-"+c.Name()+"-")
	if err != nil {
		return err
	}
	defer OnAbort(c, func() { RemoveBusy(dir) })()
	if err := do(dir); err != nil {
		RemoveBusy(dir)
		return err
	}
	return os.RemoveAll(dir)
}

// CancelledBySignal returns a context for work that takes a while to cancel. The first termination signal cancels it
// and prints answer, which tells the user what is happening. The second exits the process. forget restores the default
// handling of signals.
func CancelledBySignal(c *cobra.Command, answer string) (_ context.Context, forget func()) {
	return CancelledBySignalWithUndo(c, answer, func() {})
}

// CancelledBySignalWithUndo is like CancelledBySignal, but calls undo before the second signal exits the process.
func CancelledBySignalWithUndo(c *cobra.Command, answer string, undo func()) (_ context.Context, forget func()) {
	stop, twice, forgetSignals := Interrupts(c.Context(),
		func() { Printf(c.ErrOrStderr(), "interrupted: %s; interrupt again to abort\n", answer) })
	ctx, cancel := context.WithCancel(twice)
	go func() {
		select {
		case <-stop:
			cancel()
		case <-twice.Done():
		}
		if <-twice.Done(); context.Cause(twice) == ErrInterruptedTwice {
			undo()
			os.Exit(ExitUndecided)
		}
	}()
	return ctx, func() { cancel(); forgetSignals() }
}
