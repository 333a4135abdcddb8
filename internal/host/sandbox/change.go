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
	// Map creates a writable shared mapping. It changes nothing itself, and writes through it are not reported.
	Map Verb = "map"
)

// Verbs has all of them but Map.
var Verbs = []Verb{Create, Write, Truncate, Rename, Link, Remove, Commit}

// Change is a system call that is about to change a file.
type Change struct {
	Verb Verb
	// Path begins with Command.Dir as that was given. It is the old name for Rename, and the new one for Link.
	Path string
	// Tear, unless it is nil, carries out about half of an append of over a page, and reports whether it could. It may
	// be called only during Command.OnChange, whose answer must then be Hold.
	Tear func() bool
	// OnKill has the places at which a kill can end a write. After such a cut, the answer must be Hold.
	OnKill Cuts
	// OnFullDisk has those beyond the file's end. After such a cut, the answer must be Proceed, and the call returns a
	// short count.
	OnFullDisk Cuts
	// Extent is set for a write of a sort that can be cut.
	Extent Extent
	// Call has the number of the system call and its first two arguments, which identify it in a stack trace.
	Call [3]uint64
}

// Extent has the bytes of a file that a write would change, and the file's size before it.
type Extent struct{ Offset, Length, FileSize int64 }

// Cuts are ends of a file's pages that lie inside a write. Of the calls that write, pwritev2, sendfile and splice have
// none.
type Cuts struct {
	Count int
	cut   func(nth int) bool
}

// At ends the write at the nth cut, from 1 on, or at the last if there are fewer. It reports whether it could, and may
// be called only during Command.OnChange.
func (c Cuts) At(nth int) bool { return nth > 0 && c.Count > 0 && c.cut(min(nth, c.Count)) }

// Answer says what becomes of a Change.
type Answer int

const (
	Proceed Answer = iota
	// Hold lets the call wait until the program is killed.
	Hold
	// NoSpace fails it with ENOSPC.
	NoSpace
)
