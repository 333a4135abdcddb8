package stdlib

// The edited runtime reads these environment variables at the start of a process.
const (
	// FixedSeedsVariable, if it is 1, fixes the seeds of hash tables.
	FixedSeedsVariable = "LOCKSTEP_FIXED_SEEDS"
	// OtherInitVariable, if it is 1, varies package initialization, and keeps each sync.Pool empty.
	OtherInitVariable = "LOCKSTEP_MACHINE_OTHER_INIT"
)
