package sandbox

import (
	"errors"
	"io"
)

// ErrUnavailable is wrapped by the error of Run if the host offers no sandbox. The program has not been started then.
var ErrUnavailable = errors.New("no sandbox is available")

// Command is a program to run.
type Command struct {
	// Path is the program's absolute path, and Args are its arguments after the name.
	Path string
	Args []string
	// Dir is the only folder in which it may write. It is also its working directory and its TMPDIR. It must not
	// contain links.
	Dir string
	// Output receives its standard output and error.
	Output io.Writer
	// EmptyEnv leaves it only the variables that name Dir.
	EmptyEnv bool
	// MaxBytes, unless it is 0, limits its resident memory, and the size of each file that it writes.
	MaxBytes uint64
}

// Result is the outcome of a program that has been started.
type Result struct {
	// Succeeded is set if it has exited with 0.
	Succeeded bool
	// Denied is the first action that was denied, such as "start a process", or "". After a denial, the program may
	// have behaved differently than it would outside the sandbox.
	Denied string
	// OutOfMemory is set if it was killed for exceeding Command.MaxBytes.
	OutOfMemory bool
}
