package sandbox

// Verb is a sort of change. Saved logs store it.
type Verb string

const (
	Create   Verb = "create"
	Write    Verb = "write"
	Truncate Verb = "truncate"
	Rename   Verb = "rename"
	Link     Verb = "link"
	Remove   Verb = "remove"
	// Commit is msync, the only sign of writes through a mapping. It has no Path.
	Commit Verb = "commit"
)

// Verbs has all of them.
var Verbs = []Verb{Create, Write, Truncate, Rename, Link, Remove, Commit}

// Change is a system call that is about to change a file.
type Change struct {
	Verb Verb
	// Path begins with Command.Dir as that was given. It is the old name for Rename, and the new one for Link.
	Path string
	// Tear, unless it is nil, carries out a part of a write, and reports whether it could. It may be called only during
	// Command.OnChange, whose answer must then be Hold.
	Tear func() bool
	// Call has the number of the system call and its first two arguments, which identify it in a stack trace.
	Call [3]uint64
}

// Answer says what becomes of a Change.
type Answer int

const (
	Proceed Answer = iota
	// Hold lets the call wait until the program is killed.
	Hold
	// NoSpace fails it with ENOSPC.
	NoSpace
)
