package wire

import "time"

// The files in the folder of a process.
const (
	// LogFile has the calls of a test, or those of the sequence that a search is running.
	LogFile = "lockstep-calls"
	// RequestFile has a Request in JSON, and ReportFile a series of Reports.
	RequestFile = "lockstep-request"
	ReportFile  = "lockstep-report"
)

// MaxLogBytes limits LogFile.
const MaxLogBytes = 4 << 20

// Request describes one process of a search.
type Request struct {
	Seed uint64
	// Steps and Duration end the search, whichever comes first. Without Steps, it only replays the tests.
	Steps    uint64
	Duration time.Duration

	// Places has the types to which Methods refer.
	Places  []Place
	Methods []Method
	// Invariants and AtRest name the properties to check.
	Invariants, AtRest []string
	// StopAtPanic makes a panic end the search, as a false property does.
	StopAtPanic bool
	// KeepsEnums leaves out the calls in which a closed place has none of its constants.
	KeepsEnums bool
	// KnownPanics has the Failure.Key of panics that are not to be proposed again.
	KnownPanics []string

	// Start is the time of the installation, in nanoseconds since 1970, and Init the argument of New.
	Start int64
	Init  []byte
	// Workload precedes every sequence. Its arguments have their headers.
	Workload []Call
	// MaxWait limits a wait. With 0, no time passes.
	MaxWait time.Duration
	// Durations are constants from the source that may be periods of time.
	Durations []time.Duration

	// Tests has the recorded sequences. With ProposeTests, the first report has them as they have run here.
	Tests        [][]Call
	ProposeTests bool
}

// Method is a method that the search may call.
type Method struct {
	Name  string
	Query bool
	// Weight is its relative frequency.
	Weight int
	// Header begins its argument. Args and Results are places of the kind Record.
	Header        []byte
	Args, Results int
	// Fixed, unless it is empty, has the only arguments that it may get, with their headers.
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

// Place is a parameter, a result, a field of a struct or the element of a list.
type Place struct {
	Kind Kind
	// Size is the number of bytes of an Integer or a Float.
	Size   int
	Signed bool
	// Parts has the indexes of its element, fields or cases in Request.Places.
	Parts []int
	// Integers and Texts are the constants of its type, and those with which the code compares it.
	Integers []int64
	Texts    []string
	// Closed is set for an enum whose unmarshaler probably refuses all other values.
	Closed bool
}

// Report is what a search has to say. The reports of one process add up.
type Report struct {
	// Tests has the recorded sequences, and Diverged counts their calls that succeeded in the test, but not here.
	Tests    [][]Call
	Diverged int

	Failures []Failure
	// Samples are sequences in which nothing failed, those with the most to show first.
	Samples []Sample
	Steps   uint64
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
	// Crashed is set if it has ended the process.
	Crashed bool
	// Sequences each lead to it, the shortest first.
	Sequences [][]Call
}

// OfProperty reports whether a property has failed, and not a call.
func (f *Failure) OfProperty() bool { return f.Key == f.Method }

// Sample is a generated sequence.
type Sample struct {
	// Feature identifies what its last call has reached, in all processes of a search. It is 0 for a random sample.
	Feature uint64
	Calls   []Call
}
