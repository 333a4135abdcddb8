package ground

import "time"

// Op is what is done to a disk.
type Op string

// These are the operations of a disk.
const (
	OpRead     Op = "read"
	OpAppend   Op = "append"
	OpReplace  Op = "replace" // the first append after entries were cut off the log's end
	OpTruncate Op = "truncate"
	OpVote     Op = "vote"
)

// Step is a moment between writing something and answering for it.
type Step string

// These are the steps of a disk.
const (
	InAppend  Step = "append"
	InVote    Step = "vote"
	InCompact Step = "compact" // between cutting the log and anything after it
)

// Power is what a crash leaves of what was not synced.
type Power string

// These are the crashes.
const (
	Kept Power = "kept"
	Lost Power = "lost"
	Torn Power = "torn" // each write is kept, lost or kept in part
)

// Faults decide what a disk does with an operation. dead ends every wait.
type Faults interface {
	// Begin waits before an operation and says how it fails. rest is how long its sync takes.
	Begin(op Op, size int, dead <-chan struct{}) (rest time.Duration, err error)
	// Sync reports whether what was written is safe, and what the disk says about it.
	Sync(dead <-chan struct{}) (synced bool, err error)
}
