//go:build wasip1

package guest

import (
	"syscall"
	_ "unsafe" // for linkname
)

// The standard library has no hook for os.Exit or for the texts of system errors, so this file uses its internals. The
// builder leaves it out for a version of Go that is not supported.

// exitHook is the type Hook of internal/runtime/exithook.
type exitHook struct {
	run       func()
	onFailure bool
}

//go:linkname addExitHook internal/runtime/exithook.Add
func addExitHook(exitHook)

// errnoTexts is the start of the table behind syscall.Errno.Error.
//
//go:linkname errnoTexts syscall.errorstr
var errnoTexts [syscall.EBADF + 1]string

func init() {
	errnoTexts[syscall.EBADF] = "a replica has no files" // every file operation fails with EBADF
	addExitHook(exitHook{onFailure: true, run: func() {
		// The trap's text includes standard error, after the message of log.Fatal.
		println("os.Exit was called" + places(false) + ": the message is undone, and the program goes on")
	}})
}
