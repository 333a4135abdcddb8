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

// finding is a failure, or the differences in one area, that a check has shown.
type finding struct {
	check  *check.Check
	script script
	// base and other are the two runs. other is nil if the check has none.
	base, other *runResult
	severity    policy.Severity
	// area names the place without keys: a field, a table, the replies, or the method that has failed.
	area string

	where       comparedPart
	differences []image.Difference
	// replyAt is the position of the entry whose replies differ.
	replyAt int
	// field is zero unless the differences are in memory.
	field memoryField
	// suspects has the differences in memory that came first in these runs, also those whose shapes are accepted.
	suspects []*finding
	// isAccepted is set for the latter.
	isAccepted bool

	failure *session.Failure
	// failedRestore, unless it is nil, is the run that has failed to restore a last snapshot.
	failedRestore *runResult
	// isOvertaken is set for a panic at an entry that would have succeeded after the first succeedsAfter entries.
	isOvertaken   bool
	succeedsAfter int
	// isDueToGuess is set once policy.GuessedPayload is known to hold.
	isDueToGuess bool

	// whyOnlyWarns is a sentence that says why the finding of a fault only warns, or "".
	whyOnlyWarns string

	// baseAlsoDiffers is set if it has recurred, but plain runs show the difference too, now and then.
	baseAlsoDiffers bool

	// related has the other findings of this severity in the same runs, once it has recurred.
	related []*finding
	// shrunkFrom is the number of commands with which it was found.
	shrunkFrom int
}

// comparedPart is the part of two runs that differs, in the order of their comparison.
type comparedPart int

const (
	inMemoryAtCut comparedPart = iota // at the script's cut
	inReplies
	inMemoryAtEnd
	inRestoredState // in the states that the last snapshots restore
	inSnapshotBytes // only in the bytes of those
)

// repliesArea and bytesArea cannot be the names of fields.
const repliesArea, bytesArea = "its replies", "its next snapshot"

func isViolation(f *finding) bool { return f.severity == policy.Violation }

func isFieldDiff(f *finding) bool { return f.severity == policy.Deferred && f.field.name != "" }

// isDataFieldDiff reports whether f is a row that weighs as much as a violation in the choice between a pass and no verdict.
func isDataFieldDiff(f *finding) bool { return isFieldDiff(f) && f.field.isData }

func (f *finding) matches(other *finding) bool {
	return f.area == other.area && f.severity == other.severity && (!isFieldDiff(f) || f.field == other.field)
}

// areas returns the places of f and of its related findings.
func (f *finding) areas() []string {
	areas := []string{f.area}
	for _, other := range f.related {
		areas = ordered.Add(areas, other.area)
	}
	return areas
}

// likelyCauses returns the suspects of a violation that differed first, with the accepted ones last. If its own place is
// among them, the others are bystanders.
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

// isPanicOfEntry reports whether f is a panic at an entry that no machine has accepted there.
func (f *finding) isPanicOfEntry() bool {
	return f.check.Other == nil && f.failure.Is(session.Panic) && f.failure.IsAtEntry() && !f.failure.IsProperty()
}

// facts describes f for the policy, once it has a severity.
func (f *finding) facts() policy.Facts {
	isStored := slices.ContainsFunc(f.differences, image.Difference.IsData)
	isVisible := f.failure != nil || f.where == inReplies || f.where == inRestoredState || isStored

	// A goroutine of the server that has changed memory once has changed all that follows too.
	isVisible = isVisible && !slices.ContainsFunc(f.suspects, func(g *finding) bool {
		return isDataFieldDiff(g) && !g.isAccepted && g.where < f.where
	})
	return policy.Facts{
		policy.IsFailure:         f.failure != nil,
		policy.IsWarning:         f.severity == policy.Warning,
		policy.IsViolation:       isViolation(f) || isDataFieldDiff(f),
		policy.ShowsInOutput:     isVisible,
		policy.Advisory:          f.check.Has(policy.Advisory) || f.check.IfStuck != "",
		policy.DroppedCloseError: f.failure.Is(session.DroppedCloseError),
	}
}

// defectKey identifies a defect. A lesser finding must not hide a violation in the same field, so it has the severity.
type defectKey struct {
	severity    policy.Severity
	check, area string
}

// String returns Violation.Key. Summaries of shards store those of violations, so they keep their spelling.
func (k defectKey) String() string {
	if k.area == "" {
		return k.check
	}
	if k.severity == policy.Violation || k.severity == policy.None {
		return k.check + ": " + k.area
	}
	return fmt.Sprintf("%v %s: %s", k.severity, k.check, k.area)
}

// key returns the line that reads a source, or else the check and the area. A failure is the same defect in any check
// without a fault.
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

// keyIn returns the key that the area of f has in the check with a name. A field's data have one key, whether
// memory or a snapshot shows them.
func (f *finding) keyIn(name string) defectKey {
	if isDataFieldDiff(f) {
		return defectKey{severity: policy.Violation, check: name, area: f.area}
	}
	return defectKey{severity: f.severity, check: name, area: f.area}
}

func siteKey(site protocol.Site) defectKey {
	return defectKey{check: site.Source.String() + " " + site.Line}
}

// areNested reports whether two paths are equal, or one names something inside the other.
func areNested(a, b string) bool {
	rest, ok := strings.CutPrefix(max(a, b), min(a, b))
	return ok && (rest == "" || rest[0] == '.' || rest[0] == '[')
}
