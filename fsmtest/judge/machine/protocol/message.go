package protocol

import (
	"strings"
	"time"
)

const (
	// Test is the test function that serves requests.
	Test = "TestLockstepMachine"
	// FolderVariable is the environment variable with the machine's folder. Without it, Test skips.
	FolderVariable = "LOCKSTEP_MACHINE_FOLDER"
	// FixtureClockVariable has the time at which test files are initialized, in nanoseconds since 1970.
	FixtureClockVariable = "LOCKSTEP_MACHINE_FIXTURE_CLOCK"
	// FixtureJumpsVariable has the Fixtures.Jumps of an earlier process, whose times the test files then read again.
	FixtureJumpsVariable = "LOCKSTEP_MACHINE_FIXTURE_JUMPS"
	// RequestFD and ResponseFD are the descriptors of the two streams in the machine's process.
	RequestFD, ResponseFD = 3, 4
	// RestoreFD and PersistFD are the files of requests with IsReal. Each serves one request.
	RestoreFD, PersistFD = 5, 6
)

// Op is an operation on the machine.
type Op int

const (
	// New calls lockstepFSM. The process has one machine at a time.
	New Op = iota + 1
	// Close runs the machine's cleanups.
	Close
	Apply
	ApplyBatch
	StoreConfiguration
	Snapshot
	// Persist gets a Response with SinkCall for each use of the sink that the judge must answer, with Resume.
	Persist
	Resume
	Release
	Restore
	// Capture takes an image of the machine and of the package variables.
	Capture
	// Invariants and AtRest call the properties with those names.
	Invariants
	AtRest
	// Getters looks for an earlier result that has changed, and then calls the getters.
	Getters
	// Diagnose asks why other requests have no response yet.
	Diagnose
	// Ready asks for Response.Fixtures. Its response shows that package initialization and TestMain are over.
	Ready
	// Locate asks where the machine waits for a system call that the sandbox holds.
	Locate
	// Overlap runs methods concurrently, for the race detector.
	Overlap
)

// View says how a machine sees the AppendedAt of its entries. The zero value leaves the times as they are.
type View int

const (
	// OfFollower and OfLeader have the same instants, in the local zone. Only the leader's have a monotonic reading.
	OfFollower View = iota + 1
	OfLeader
	// OfLeaderInEast has the given instants in a zone that is far from UTC.
	OfLeaderInEast
)

// String returns the name of the user's function that the operation calls.
func (o Op) String() string {
	return [...]string{"", "lockstepFSM", "a cleanup of lockstepFSM", "Apply", "ApplyBatch", "StoreConfiguration",
		"Snapshot", "Persist", "Persist", "Release", "Restore", "reading the state", "a property", "a property",
		"a getter", "reading the goroutines", "the start", "reading the goroutines", "concurrent calls"}[o]
}

// Entry is a raft.Log.
type Entry struct {
	Index, Term      uint64
	Data, Extensions []byte
	AppendedAt       time.Time
	// Members is set for a change of the configuration. It is the raft.Configuration in Data, as JSON.
	Members []byte
}

// IsConfiguration reports whether e is a change of members, and not a command.
func (e Entry) IsConfiguration() bool { return e.Members != nil }

// Request asks for one operation.
type Request struct {
	ID uint64
	Op Op
	// Held, for Locate, has the number of the system call and its first two arguments.
	Held [3]uint64

	// Now is the original clock of the call, and Key selects its original random numbers.
	Now       time.Time
	Key       uint64
	Variation Variation

	// IsReal is set for the data of a real node, which may be of any size. Restore and Persist then use files, and no
	// entry is kept. MaxBytes, unless it is 0, tells New the process's limit of memory.
	IsReal   bool
	MaxBytes int64

	Entries []Entry
	// Following has further entries, each for a call of its own. The process may leave out the last ones.
	Following []Entry
	View      View
	// KeepsResults makes Apply and ApplyBatch keep their results for Getters.
	KeepsResults bool
	// Covers makes them report their Blocks, and CallsInvariants saves a request for Invariants after them.
	Covers, CallsInvariants bool
	// Skipped has the methods that Getters leaves out.
	Skipped []string
	// CaptureAtOnce makes Apply and ApplyBatch take the image that the next Capture returns, before the goroutines
	// that they have started can run.
	CaptureAtOnce bool

	// Pairing is that of Overlap.
	Pairing Pairing

	// Property, unless it is "", names the only one that Invariants and AtRest call.
	Property string

	// Data is the snapshot for Restore, and MaxRead the most bytes that one Read returns.
	Data    []byte
	MaxRead int
	// FailsRead makes each Read after the end of Data return an I/O error in place of io.EOF.
	FailsRead bool

	// Room is the number of bytes that Persist may write without a SinkCall. With Resume, Error is the result of the
	// last SinkCall.
	Room  int
	Error string
}

// SinkMethod is a method of raft.SnapshotSink.
type SinkMethod int

const (
	SinkWrite SinkMethod = iota + 1
	SinkClose
	SinkCancel
)

// Response is the result of a Request.
type Response struct {
	ID uint64
	// Error is the text of an error that the call has returned. It is never empty for an error.
	Error string
	// Panic is the value of a panic. Stack has the user's innermost frames, and Function names the first.
	Panic, Stack, Function string
	IsRuntimeError         bool
	// IsPermission is set if the returned error, or the value of the panic, wraps fs.ErrPermission.
	IsPermission     bool
	IsNilDereference bool
	// IsGoexit is set, with a text in Panic, if the call has ended its goroutine instead.
	IsGoexit bool
	// Unset has, at a panic, the paths of the server's fields that have been nil since the machine was created.
	Unset []string
	// Unreadable says why a reply or the state could not be read. IsTooLarge is set if its size is the reason.
	Unreadable string
	IsTooLarge bool
	// Sites has the reads of sources during the call.
	Sites []Site

	// Following has the responses for the first of Request.Following.
	Following []*Response

	Machine *Machine // of New
	Answers [][]byte // of Apply and ApplyBatch, as package image encodes them
	State   *State   // of Capture
	// Kinds and Blocks have the kinds of command and the blocks whose code has run, as package probe counts them.
	Kinds, Blocks []int
	// ChangesEntry is set if the machine has changed the Data of an entry. Only Capture looks at earlier ones.
	ChangesEntry bool
	Changed      *ChangedResult // of Getters
	Blocked      *Blocked       // of Diagnose
	Place        Place          // of Locate
	// IsNil is set if Snapshot has returned nil.
	IsNil bool
	// Unread is the number of bytes that Restore has left.
	Unread int
	// Property names the property that has failed with Error or Panic.
	Property string

	Overlapped Overlapped // of Overlap

	// Written has the bytes that Persist has written within its Room. They come before the SinkCall, whose argument
	// is Data.
	Written  []byte
	SinkCall SinkMethod
	Data     []byte
	// Fixtures answers Ready.
	Fixtures Fixtures
}

// Fixtures describes the reads that got equal values in all processes while test files were initialized.
type Fixtures struct {
	// MayCollide is set if one was of the clock or of random numbers.
	MayCollide bool
	// Chains has a hash for each chain of functions that has made such reads. Equal hashes mean equal values.
	Chains []uint64
	// Jumps describes the readings of the clock, for FixtureJumpsVariable.
	Jumps string
	// RandomReads counts the reads of random numbers.
	RandomReads int64
	// ProgramLines has those in the user's other files, as "store/a.go:12".
	ProgramLines []string
}

// ChangedResult is a result of a method that a later entry has changed at a path.
type ChangedResult struct {
	Method, Path  string
	Before, After string
}

// Blocked describes calls that all wait for a lock, a channel or the like.
type Blocked struct {
	// State is that of a call's goroutine, such as "chan send". OnChannel is set if one waits for a channel.
	State     string
	OnChannel bool
	// IsCertain is set if no goroutine can go on, unless time.AfterFunc starts one.
	IsCertain bool
	// IsDeadlock is set if all calls wait for locks or for each other, and the machine has no other goroutine.
	IsDeadlock bool
}

// Place says where the machine makes a system call.
type Place struct {
	// Lines has the user's innermost frames, as "file.go:12". It is empty if no stack has one.
	Lines []string
	// InStore is set if the first of them has called a database, or a database's own goroutine makes the system call.
	// OpensStore is set if that line's call opens the database.
	InStore, OpensStore bool
}

// Machine describes the result of lockstepFSM.
type Machine struct {
	// Type is its dynamic type, such as "store.FSM".
	Type                            string
	IsBatching, StoresConfiguration bool
	// HasFolder is set if lockstepFSM has called TempDir, and a restart will get the same folders.
	HasFolder          bool
	Invariants, AtRest []string
	// Variables is a hash of the package variables before the call.
	Variables uint64
}

// TakesConfigurations reports whether raft gives it the changes of members.
func (m Machine) TakesConfigurations() bool { return m.IsBatching || m.StoresConfiguration }

// State is what the process has read of the machine.
type State struct {
	// Image and Variables are as package image encodes them. Variables is a record with a part for each variable.
	Image, Variables []byte
	// Surveys has an image.Survey for the machine and for each variable, as JSON.
	Surveys []byte
}

// VariablePath returns the name of a variable's part in State.Variables. No path into a machine begins like it.
func VariablePath(name string) string { return "var " + name + ";" }

// CutVariable splits a path that begins with a VariablePath.
func CutVariable(path string) (name, rest string, ok bool) {
	if path, ok = strings.CutPrefix(path, "var "); !ok {
		return "", "", false
	}
	return strings.Cut(path, ";")
}
