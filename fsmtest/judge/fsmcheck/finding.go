package fsmcheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// finding is a failure, or the differences in one area, that a check has shown. A check runs a script twice, with one
// variation, and compares the runs. Once a finding is confirmed and shrunk, it is reported as a Violation.
type finding struct {
	check  *check.Check
	script script
	// base is the check's first run.
	base *runResult
	// other is the run with the variation. It is nil if the check has only one run.
	other    *runResult
	severity policy.Severity
	// area names the place of the finding, without keys: a field such as "users[*].name", a database table,
	// repliesArea, bytesArea, or the method that has failed.
	area string

	// where is the part of the runs that has the differences.
	where       comparedPart
	differences []image.Difference
	// replyAt is the position of the entry whose replies differ.
	replyAt int
	// field is zero unless the differences are in memory.
	field memoryField
	// suspects has the differences in memory that the comparison of these runs had found before this finding. They are
	// its possible causes.
	suspects []*finding
	// isAccepted is set if a directive with shapes accepts the finding. It is then only a suspect for other findings.
	isAccepted bool

	// failure is the call that has failed, or nil for a difference.
	failure *session.Failure
	// failedRestore is the run that has failed to restore one of the last snapshots for their comparison, or nil.
	failedRestore *runResult
	// isOvertaken is set for a panic at an entry that would have succeeded earlier in the script.
	isOvertaken bool
	// succeedsAfter is the number of entries after which an overtaken entry would have succeeded.
	succeedsAfter int
	// isDueToGuess is set once the failure is known to be possibly caused by a generated payload whose type was
	// guessed.
	isDueToGuess bool

	// whyOnlyWarns is a sentence that says why the finding of a fault is no violation, or "".
	whyOnlyWarns string

	// baseAlsoDiffers is set if the finding has recurred, but two base runs sometimes differ in its area too.
	baseAlsoDiffers bool

	// related has the other findings of the same severity in the same runs. It is set once the finding has recurred.
	related []*finding
	// shrunkFrom is the number of commands in the script before it was shrunk.
	shrunkFrom int
}

// comparedPart is a part of two runs that is compared. The constants are in the order of comparison.
type comparedPart int

const (
	// inMemoryAtCut is the state at script.SnapshotAt, the position of the check's snapshot.
	inMemoryAtCut comparedPart = iota
	// inReplies is the results of Apply.
	inReplies
	// inMemoryAtEnd is the state after the last entry.
	inMemoryAtEnd
	// inRestoredState is the state that the last snapshot of each run restores.
	inRestoredState
	// inSnapshotBytes is the bytes of those snapshots.
	inSnapshotBytes
)

// These are the areas of the replies and of the bytes of the last snapshot. No field can have such a name.
const repliesArea, bytesArea = "its replies", "its next snapshot"

func isViolation(f *finding) bool { return f.severity == policy.Violation }

// isFieldDiff reports whether f is a field difference: a field that differs in memory, with no known consequence. It
// goes into the table of fields.
func isFieldDiff(f *finding) bool { return f.severity == policy.Deferred && f.field.name != "" }

// isDataFieldDiff reports whether f is a field difference in more than a likely statistic. If it cannot be confirmed,
// it leaves the search undecided where a violation would.
func isDataFieldDiff(f *finding) bool { return isFieldDiff(f) && f.field.isData }

// matches reports whether two findings of one check show the same defect, perhaps in different runs.
func (f *finding) matches(other *finding) bool {
	return f.area == other.area && f.severity == other.severity && (!isFieldDiff(f) || f.field == other.field)
}

// areas returns the areas of f and of its related findings.
func (f *finding) areas() []string {
	areas := []string{f.area}
	for _, other := range f.related {
		areas = ordered.Add(areas, other.area)
	}
	return areas
}

// likelyCauses returns the suspects from the earliest part of the runs that differed, with the accepted suspects last.
// If some of them lie in the areas of f, it returns only those.
func (f *finding) likelyCauses() []*finding {
	var own, open, accepted []*finding
	for _, g := range f.suspects {
		switch {
		case g.where != f.suspects[0].where:
		case overlaps(f.areas(), g.area):
			own = append(own, g)
		case g.isAccepted:
			accepted = append(accepted, g)
		default:
			open = append(open, g)
		}
	}

	if own != nil {
		return own
	}
	return append(open, accepted...)
}

// isPanicOfEntry reports whether f is a panic of Apply in a check with a single run, so that no other machine has
// applied the entry at that position.
func (f *finding) isPanicOfEntry() bool {
	return f.check.Other == nil && f.failure.Is(session.Panic) && f.failure.IsAtEntry() && !f.failure.IsProperty()
}

// facts describes f for the policy, once it has a severity.
func (f *finding) facts() policy.Facts {
	isStored := slices.ContainsFunc(f.differences, image.Difference.IsData)
	isVisible := f.failure != nil || f.where == inReplies || f.where == inRestoredState || isStored

	// If memory has differed earlier, a goroutine of the server may have changed it, and so everything that follows. A
	// later reply or snapshot is then no separate evidence.
	isVisible = isVisible && !slices.ContainsFunc(f.suspects, func(g *finding) bool {
		return isDataFieldDiff(g) && !g.isAccepted && g.where < f.where
	})
	return policy.Facts{
		policy.IsFailure:         f.failure != nil,
		policy.IsWarning:         f.severity == policy.Warning,
		policy.IsViolation:       isViolation(f) || isDataFieldDiff(f),
		policy.ShowsInOutput:     isVisible,
		policy.Advisory:          f.check.Has(policy.Advisory) || f.check.CaveatIfStuck != "",
		policy.DroppedCloseError: f.failure.Is(session.DroppedCloseError),
	}
}

// defectKey identifies a defect across logs, so that it is reported once. It includes the severity, since a lesser
// finding must not hide a violation in the same area.
type defectKey struct {
	severity    policy.Severity
	check, area string
}

// String returns Violation.Key. Summaries of shards store the keys of violations, so their spelling must not change.
func (k defectKey) String() string {
	if k.area == "" {
		return k.check
	}
	if k.severity == policy.Violation || k.severity == policy.None {
		return k.check + ": " + k.area
	}
	return fmt.Sprintf("%v %s: %s", k.severity, k.check, k.area)
}

// key returns the key of f. For nondeterminism that is blamed on a line, such as a call of time.Now, the key is that
// line. A failure is the same defect in any check, unless it needs a fault or a varied source. Other findings have the
// key of their check and area.
func (f *finding) key() defectKey {
	switch {
	case isViolation(f) && f.check.Site.Line != "":
		return siteKey(f.check.Site)
	case f.failure.Is(session.Hazard): // only its own check can find it
	case f.failure != nil && f.check.Site.Source == 0 && f.check.Plan == nil:
		return f.keyIn("failure")
	}
	return f.keyIn(f.check.Name)
}

// keyIn returns the key that f would have in the check with the given name. A field difference in data gets the key of
// a violation, so that a field has one key whether memory or a snapshot shows it.
func (f *finding) keyIn(name string) defectKey {
	if isDataFieldDiff(f) {
		return defectKey{severity: policy.Violation, check: name, area: f.area}
	}
	return defectKey{severity: f.severity, check: name, area: f.area}
}

// siteKey returns the key of a line that reads a source of nondeterminism.
func siteKey(site protocol.Site) defectKey {
	return defectKey{check: site.Source.String() + " " + site.Line}
}

// areNested reports whether two paths are equal, or one names something inside the other.
func areNested(a, b string) bool {
	rest, ok := strings.CutPrefix(max(a, b), min(a, b))
	return ok && (rest == "" || rest[0] == '.' || rest[0] == '[')
}
