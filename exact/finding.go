package exact

// FindingKind says what is wrong with a run.
type FindingKind int

// The kinds of findings.
const (
	// Deadlock means that nothing could wake the program, or its current test. The program was killed.
	Deadlock FindingKind = iota + 1
	// Leak means that goroutines were blocked for good after the last test. The test binary has failed.
	Leak
	// Unfinished means that the program was killed at Options.Limit. It has neither passed nor failed.
	Unfinished
)

// Finding is a fault that the scheduler has found, rather than the program.
type Finding struct {
	Kind FindingKind
	// Test is the latest top-level test to begin, with Options.Tests. It is empty for a leak.
	Test string
	// Goroutines has the stacks of the leaked goroutines, or of all for a hang, as runtime.Stack prints them. If it is
	// empty, a Go program got SIGQUIT, and has printed them itself.
	Goroutines string
}
