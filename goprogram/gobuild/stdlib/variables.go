package stdlib

// The edited runtime reads these environment variables at the start of a process.
const (
	// FixedSeedsVariable, if it is 1, fixes the seeds of hash tables.
	FixedSeedsVariable = "LOCKSTEP_FIXED_SEEDS"
	// OtherInitVariable, if it is 1, varies the values that package initialization reads, such as the clock and the
	// seeds of hash/maphash. It also keeps each sync.Pool empty.
	OtherInitVariable = "LOCKSTEP_MACHINE_OTHER_INIT"
	// RecordedTestVariable, if it is set to the name of a test, gives a process the same clock, random numbers and map
	// order each time. It also runs parallel subtests in the order of their start.
	RecordedTestVariable = "LOCKSTEP_RECORDED_TEST"
)

// VariesLine is the line that a process with RecordedTestVariable prints to its standard error once the scheduler or
// real time has affected its clock or its random numbers.
const VariesLine = "lockstep: this test may not repeat"
