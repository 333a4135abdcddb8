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

// Finding is a problem that the scheduler has detected, as opposed to a failure that the program reports itself.
type Finding struct {
	Kind FindingKind
	// Test is the top-level test that began last. It is empty without Options.Tests, and for a leak.
	Test string
	// Goroutines holds stack traces as runtime.Stack prints them: of the leaked goroutines for a Leak, and of all
	// goroutines otherwise. It is empty if they could not be collected; a Go program was then sent SIGQUIT, and has
	// printed them itself.
	Goroutines string
}
