package cli

import (
	"fmt"
	"io"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// Go ends a program that panics with the code 2, which is the verdict ExitUndecided. A script must not take a bug of
// this program for a verdict.

// reportPanic turns a panic of the calling goroutine into ExitFault. It must be deferred.
func reportPanic(w io.Writer, code *int) {
	if reason := recover(); reason != nil {
		fmt.Fprintf(w, "panic: %v\n\n%s\nerror: this is a bug in Lockstep, and no verdict\n", reason, debug.Stack())
		*code = ExitFault
	}
}

// abortOnPanic makes a panic of any other goroutine, and a fatal error of the runtime, end the process with SIGABRT.
// Replicas and other child processes have no verdicts, and their parents read Go's usual output.
func abortOnPanic(c *cobra.Command) {
	if !c.Hidden && c.Name() != "node" {
		debug.SetTraceback("crash")
	}
}
