package sequence

import "slices"

// Problem is a kind of failure. Each has a row in problemTable. runner/doc.go lists the steps that add one.
type Problem string

// The kinds of failures. Their names are those of --fail-on, of saved sequences and of the JSON result.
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
// never a violation, but that of a property makes the search undecided.
const ProblemNativeOnly Problem = "native-only"

// ProblemJSONResult is a result that json.Marshal refuses. It is a defect of an ordinary Go package, whatever
// Config.FailOn says.
const ProblemJSONResult Problem = "json-result"

// ProblemRefusedValue is the warning of a failure that needs a value which the unmarshaler of its type refuses. It is
// never a violation, since no client in JSON can send that value.
const ProblemRefusedValue Problem = "refused-value"

// problemClass says what finds a problem, and what Config.FailOn does to it.
type problemClass uint8

const (
	// alwaysViolation and onlyWarning cannot be named in Config.FailOn. Package runner makes violations of those
	// warnings that are defects of an ordinary Go package.
	alwaysViolation problemClass = iota + 1
	onlyWarning

	// The next three are violations if Config.FailOn names them. A stepWarning can follow from any call, an
	// upgradeWarning only from an upgrade, and a twinWarning only from a comparison of two instances.
	stepWarning
	upgradeWarning
	twinWarning

	// searchGap makes a search undecided if Config.FailOn names it. No sequence shows it.
	searchGap
)

type problemRow struct {
	problem Problem
	class   problemClass
	// inAll is set if the word "all" names the problem. Scripts and saved sequences rely on that word, so a new row
	// leaves this unset.
	inAll bool
}

// problemTable has one row for each problem. The error of ParseFailOn lists the names in this order.
var problemTable = []problemRow{
	{problem: ProblemInvariant, class: alwaysViolation},
	{problem: ProblemAtRest, class: alwaysViolation},
	{problem: ProblemUpgrade, class: alwaysViolation},
	{problem: ProblemTrap, class: stepWarning, inAll: true},
	{problem: ProblemFuel, class: stepWarning, inAll: true},
	{problem: ProblemMemory, class: stepWarning, inAll: true},
	{problem: ProblemCalls, class: stepWarning, inAll: true},
	{problem: ProblemState, class: upgradeWarning},
	{problem: ProblemNeverSucceeded, class: searchGap},
	{problem: ProblemNondeterminism, class: twinWarning},
	{problem: ProblemSnapshots, class: twinWarning},
	{problem: ProblemSlowProperty, class: onlyWarning},
	{problem: ProblemNativeOnly, class: onlyWarning},
	{problem: ProblemJSONResult, class: onlyWarning},
	{problem: ProblemRefusedValue, class: onlyWarning},
}

// Warnings lists the problems that are violations only if Config.FailOn names them.
var Warnings = problemsWhere(problemRow.isWarning)

// FailOnAll lists the warnings that the word "all" names.
var FailOnAll = problemsWhere(func(r problemRow) bool { return r.inAll })

func (r problemRow) isWarning() bool {
	return r.class == stepWarning || r.class == upgradeWarning || r.class == twinWarning
}

// canFailOn reports whether Config.FailOn may name the problem.
func (r problemRow) canFailOn() bool { return r.isWarning() || r.class == searchGap }

func problemsWhere(keep func(problemRow) bool) (list []Problem) {
	for _, r := range problemTable {
		if keep(r) {
			list = append(list, r.problem)
		}
	}
	return slices.Clip(list)
}

// ParseFailOn returns the value of Config.FailOn that words name. more has further names that the caller knows.
func ParseFailOn(words []string, more ...Problem) (Set[Problem], error) {
	others := problemsWhere(func(r problemRow) bool { return r.canFailOn() && !r.inAll })
	return ParseSet(words, FailOnAll, append(others, more...)...)
}

// class returns the class of p, or 0 if p has no row.
func (p Problem) class() problemClass {
	for _, r := range problemTable {
		if r.problem == p {
			return r.class
		}
	}
	return 0
}

// NeedsTwins reports whether only a comparison of two instances can show the problem.
func (p Problem) NeedsTwins() bool { return p.class() == twinWarning }

// OnlyWarns reports whether the problem is a warning that Config.FailOn cannot make a violation.
func (p Problem) OnlyWarns() bool { return p.class() == onlyWarning }

// JudgesCalls reports whether any call can show the warning. With such a problem in Config.FailOn, a search has judged
// something even if the application has no property and was not upgraded.
func (p Problem) JudgesCalls() bool { return p.class() == stepWarning }
