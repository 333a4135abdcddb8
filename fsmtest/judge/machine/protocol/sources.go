package protocol

// Source is a source of nondeterminism that a machine's process controls.
type Source int

const (
	MapOrder Source = iota + 1
	Clock
	Random
	TimeZone
)

// Sources lists all sources.
var Sources = []Source{Clock, Random, MapOrder, TimeZone}

// String names the source as a verdict does.
func (s Source) String() string {
	return [...]string{"nothing", "map order", "the clock", "random numbers", "the time zone of the local clock"}[s]
}

// Variants returns the number of ways in which the source can differ from the original.
func (s Source) Variants() int {
	return [...]int{MapOrder: 7, Clock: 4, Random: 3, TimeZone: 2}[s]
}

// ClockTick is the nanoseconds that pass with each read of the clock in its first variant.
const ClockTick = 1001001

// Variation says how the sources of a call differ from the original ones. The zero value varies nothing.
type Variation struct {
	Source Source
	// Variant counts from 1 to Source.Variants().
	Variant int
	// Line, unless it is empty, limits the variation to the reads of one Site.
	Line string
}

// Site is a place at which the user's code has read a source.
type Site struct {
	Source Source
	// Line is the innermost line of the user's code on the stack, as "store/lease.go:12", from the root of its module.
	Line string
	// Via is the function that the line calls, such as "time.Now", or "" for a range.
	Via string
}
