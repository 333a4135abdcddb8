package wire

import "time"

// This file has the protocol of the native search: package proposal writes a Request, starts the test binary, and reads
// the Reports that package remix writes.

// The files in the folder of a process.
const (
	// LogFile has the calls of a test, or those of the sequence that a search is running.
	LogFile = "lockstep-calls"
	// RequestFile has a Request in JSON.
	RequestFile = "lockstep-request"
	// ReportFile has a series of Reports in JSON.
	ReportFile = "lockstep-report"
)

// MaxLogBytes limits LogFile.
const MaxLogBytes = 4 << 20

// Request tells one process of the native search what to do.
type Request struct {
	Seed uint64
	// Steps ends the search after that many steps. With 0, the search only replays the tests.
	Steps uint64
	// Duration ends the search after that much real time, even if steps are left.
	Duration time.Duration

	// Places describes the types of all arguments and results. Methods and other places refer to them by index.
	Places  []Place
	Methods []Method
	// Invariants names the properties to check after each step.
	Invariants []string
	// AtRest names the properties to check at the end of each sequence.
	AtRest []string
	// StopAtPanic makes a panic end the search, as a false property does.
	StopAtPanic bool
	// KeepsEnums leaves out each call in which a Place that is Closed has a value other than its constants.
	KeepsEnums bool
	// KnownPanics has the Failure.Key of panics that are not to be proposed again.
	KnownPanics []string

	// Start is the time at which each sequence calls New, in nanoseconds since 1970.
	Start int64
	// Init is the argument of New, with its header.
	Init []byte
	// Workload precedes every sequence. Its arguments have their headers.
	Workload []Call
	// MaxWait limits a wait. With 0, no time passes.
	MaxWait time.Duration
	// Durations are constants from the source that may be periods of time.
	Durations []time.Duration

	// Tests has the sequences that were recorded from the unit tests.
	Tests [][]Call
	// ProposeTests asks for Report.Tests, before the search generates anything.
	ProposeTests bool
}

// Method is a method that the search may call.
type Method struct {
	Name  string
	Query bool
	// Weight is the method's frequency, relative to the other methods.
	Weight int
	// Header is the Candid header of the method's argument.
	Header []byte
	// Args and Results are indexes in Request.Places. Both places have the kind Record.
	Args, Results int
	// Fixed has the arguments that the user has prescribed, with their headers. If there are any, the method gets no
	// others.
	Fixed [][]byte
}

// Kind is the form of a value in a message.
type Kind uint8

// The kinds before Option have no parts.
const (
	Bool Kind = iota
	Integer
	Float
	Text
	Bytes
	Time
	Duration
	Option
	List
	Record
	Variant
)

// Place is a position in the types of the messages at which a value can occur: a parameter, a result, a field of a
// struct or the element of a list. For example, the field Order.ID is one place, in whichever message it occurs.
type Place struct {
	Kind Kind
	// Size is the number of bytes of a Bool, an Integer, a Float or a Duration.
	Size   int
	Signed bool
	// Parts has the places of the element, the fields or the cases, as indexes in Request.Places.
	Parts []int
	// Integers and Texts are the constants of the place's type, and the constants with which the code compares the
	// place.
	Integers []int64
	Texts    []string
	// Closed is set for an enum whose unmarshaler probably refuses all other values.
	Closed bool
}

// Report is a partial result of a search. The whole result is the sum of the reports of one process.
type Report struct {
	// Tests has the recorded sequences as the search has replayed them, on its own clock.
	Tests [][]Call
	// Diverged counts the calls that succeeded in their test, but not in that replay.
	Diverged int

	Failures []Failure
	// Samples are sequences in which nothing failed, those that reached the most novel code first.
	Samples []Sample
	// Steps counts the steps that followed the replay of the tests.
	Steps uint64
	// Ended is set in the last report.
	Ended bool
}

// Failure is a sequence at whose end something has failed natively.
type Failure struct {
	// Method names the property or the method. It is "" if the failure came during a wait.
	Method string
	// Reason continues a sentence that begins with the method.
	Reason string
	// Key is the same for failures with one cause. For a property it is Method.
	Key string
	// Crashed is set if the failure has ended the process.
	Crashed bool
	// Sequences has alternative sequences that end in the failure, the shortest first.
	Sequences [][]Call
}

// OfProperty reports whether a property has failed, and not a call.
func (f *Failure) OfProperty() bool { return f.Key == f.Method }

// Sample is a generated sequence.
type Sample struct {
	// Feature is a hash of the code that the last call has reached, and is the same in all processes of a search. It is
	// 0 for a sequence that was not chosen for its coverage.
	Feature uint64
	Calls   []Call
}
