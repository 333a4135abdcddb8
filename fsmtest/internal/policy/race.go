package policy

// Race is the subject of the race detector's findings.
const Race Subject = "a race between two calls"

// Facts about a race.
const (
	FailOnRaces      Fact = "--fail-on races is set"
	RaftOverlaps     Fact = "one call is Persist or Release, and the other applies entries or is Restore"
	AccessInTestFile Fact = "an access lies in a test file"
)

var race = []rule{
	{when: facts{FailOnRaces}, then: Violation},
	{when: facts{AccessInTestFile}, then: Warning}, // a test's fake may lack the lock that the real code has
	{when: facts{RaftOverlaps}, then: Violation},
	{then: Warning}, // a getter's callers are unknown, and may hold a lock
}
