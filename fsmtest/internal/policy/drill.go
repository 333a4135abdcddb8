package policy

// Subjects of "cluster drill raft", which restores the snapshots of real nodes and replays their logs. The value of
// each constant is its definition.
const (
	DrillFailure    Subject = "a call that has failed on a node's data"
	DrillReplays    Subject = "a difference between two replays of a node's log"
	DrillDivergence Subject = "a difference between a replay and a node's snapshot"
	DrillBytes      Subject = "snapshots with other bytes, whose states agree"
)

// Facts about an observation of the drill.
const (
	Accepted       Fact = "a directive accepts it"
	AtLimit        Fact = "the call has hung or has run out of memory"
	InCapture      Fact = "the call reads the state"
	InProperty     Fact = "the call is one of a property"
	NoSnapshots    Fact = "neither the nodes nor the machine have snapshots"
	OnlyTimes      Fact = "replies differ only in times and durations"
	StatesAgree    Fact = "no difference between states is a violation"
	Transient      Fact = "later entries remove the difference"
	Written        Fact = "an entry was seen to write the field"
	InElement      Fact = "the value has a key or an index, or one side lacks it"
	NamesMember    Fact = "the values name members of the cluster"
	OnlyFromNew    Fact = "the replay began with a new machine, and its log was searched for a writer"
	EncodingVaries Fact = "equal states have a known reason to be saved as other bytes"
	RawMemory      Fact = "memory that cannot be read may have reached the snapshots"
)

var drillFailure = []rule{
	{when: facts{AtLimit}, then: Undecided}, // a real server may have no such limit
	{when: facts{InCapture}, then: Undecided},
	{when: facts{UnsetField}, then: Undecided},
	{when: facts{AssertsOwnStore}, unless: facts{WorksOtherwise}, then: Undecided},
	{unless: facts{Accepted}, then: Violation},
	{when: facts{InProperty}, then: None},
	{then: Undecided}, // the failure is accepted, but has kept the rest of the log from being judged
}

var drillReplays = []rule{
	{when: facts{Accepted}, then: None},
	{when: facts{OnlyTimes, StatesAgree}, then: Warning}, // raft returns only the leader's reply
	{when: facts{NoSnapshots, InLevelDB}, then: Warning},
	{when: facts{NoSnapshots, Scalar}, then: Warning}, // the number may only be a statistic
	{then: Violation},
}

var drillDivergence = []rule{
	{when: facts{Transient}, then: Warning}, // Persist may read live state
	{when: facts{Written}, then: Violation},
	{when: facts{InElement}, then: Violation},
	{when: facts{NamesMember}, then: Warning}, // a snapshot may name its writer
	{when: facts{OnlyFromNew}, then: Warning}, // it may be a setting of the server
	{then: Violation},
}

var drillBytes = []rule{
	{when: facts{EncodingVaries}, then: None},
	{when: facts{RawMemory}, then: Undecided},
	{then: Warning},
}
