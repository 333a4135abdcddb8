package sequence

// Problem is a kind of failure.
type Problem string

// The kinds of failures. The first three are always violations. The others are warnings, unless Config.FailOn names
// them.
const (
	ProblemInvariant Problem = "invariant"
	ProblemAtRest    Problem = "at-rest"
	ProblemUpgrade   Problem = "upgrade"
	ProblemTrap      Problem = "traps"
	ProblemFuel      Problem = "fuel"
	ProblemMemory    Problem = "memory"
	ProblemCalls     Problem = "calls"
	ProblemState     Problem = "state"

	// These two are for a Go package that is to run behind another Raft (package twin).
	ProblemNondeterminism Problem = "nondeterminism"
	ProblemSnapshots      Problem = "snapshots"
)

// ProblemNeverSucceeded in Config.FailOn makes a search undecided if one of the updates never succeeded. That is no
// violation, since no sequence shows it.
const ProblemNeverSucceeded Problem = "never-succeeded"

// ProblemSlowProperty is the warning of a state in which a property was too slow for a search. It is never a
// violation, since it depends on the search's budget.
const ProblemSlowProperty Problem = "slow-property"

// ProblemNativeOnly is the warning of a failure in the native search that its replay in the module has not shown. It is
// never a violation.
const ProblemNativeOnly Problem = "native-only"

// ProblemJSONResult is the warning of a result that json.Marshal refuses. It is never a violation, since other routes
// serve such results.
const ProblemJSONResult Problem = "json-result"

// Warnings lists the problems that are violations only if Config.FailOn names them.
var Warnings = []Problem{ProblemTrap, ProblemFuel, ProblemMemory, ProblemCalls, ProblemState, ProblemNondeterminism,
	ProblemSnapshots}

// FailOnAll lists the warnings that the word "all" names. Scripts and saved sequences rely on it, so it does not grow.
var FailOnAll = []Problem{ProblemTrap, ProblemFuel, ProblemMemory, ProblemCalls}

// ParseFailOn returns the value of Config.FailOn that words name.
func ParseFailOn(words []string) (Set[Problem], error) {
	return ParseSet(words, FailOnAll, ProblemState, ProblemNeverSucceeded, ProblemNondeterminism, ProblemSnapshots)
}

// NeedsTwins reports whether only a comparison of two instances can show the problem.
func (p Problem) NeedsTwins() bool { return p == ProblemNondeterminism || p == ProblemSnapshots }
