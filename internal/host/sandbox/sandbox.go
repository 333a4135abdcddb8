package sandbox

import (
	"errors"
	"io"
	"os"
)

// ErrUnavailable is wrapped by the error of Run if the host offers no sandbox. The program has not been started then.
var ErrUnavailable = errors.New("no sandbox is available")

// Command is a program to run.
type Command struct {
	// Path is the program's absolute path, and Args are its arguments after the name.
	Path string
	Args []string
	// Dir is the only folder in which it may write. It is also its TMPDIR. Without Server, it must not
	// contain links.
	Dir string
	// WorkDir is its working directory, or "" for Dir. It grants no right to write.
	WorkDir string
	// Output receives its standard output and error.
	Output io.Writer
	// Files become its descriptors 3, 4 and so on. Run does not close them.
	Files []*os.File
	// EmptyEnv leaves it only the variables that name Dir, and Env.
	EmptyEnv bool
	// Env has variables in the form "key=value". They override all others, TMPDIR too.
	Env []string
	// MaxBytes, unless it is 0, limits its resident memory, and the size of each file that it writes. With Server,
	// files may have any size, but it is killed with a denial once it has filled four times as much of the disk.
	MaxBytes uint64
	// Server allows what the tests and stores of a server need. The package's documentation lists it.
	Server bool
	// SkipSync makes fsync and its relatives succeed without doing anything.
	SkipSync bool
	// OnDenied, unless it is nil, is called with each denied action before its system call returns, or before the
	// program is killed for it. Calls do not overlap, and the program's other supervised calls wait for them.
	OnDenied func(Denial)
	// OnChange, unless it is nil, is called like OnDenied before each system call that changes a file in Dir. It needs
	// Server, SkipSync and CanWatch, and must not wait for the program.
	OnChange func(Change) Answer
}

// Denial is an action that the sandbox has denied.
type Denial struct {
	// Action is a phrase as in Result.Denied.
	Action string
	// IsWrite is set, under Command.Server, for writing a file or creating a known path outside the folder.
	IsWrite bool
}

// Result is the outcome of a program that has been started.
type Result struct {
	// Succeeded is set if it has exited with 0.
	Succeeded bool
	// Denied is the first action that was denied, such as "start a process", or "". After a denial, the program may
	// have behaved differently than it would outside the sandbox.
	Denied string
	// Unreadable is the first action that was denied because the sandbox may not read its arguments, or "".
	Unreadable string
	// OutOfMemory is set if it was killed for exceeding Command.MaxBytes.
	OutOfMemory bool
}
