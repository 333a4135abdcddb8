package fsmtest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// unconfirmed records findings that did not recur when their script or scenario ran again. They do not fail the test,
// since the cause may lie outside the machine, such as a full disk. They are still logged, because the machine may
// have a rare defect.
type unconfirmed struct {
	Findings    int    // errors, panics, and differences in answers or snapshots
	FirstReport string // the report of the first of them
	FirstSeed   uint64 // its seed; 0 in Fuzz
	InMemory    int    // differences in memory alone, which a background goroutine of a correct machine can cause
	FirstPath   string // the path of the first of those
}

func (u *unconfirmed) merge(other unconfirmed) {
	if u.Findings == 0 {
		u.FirstReport, u.FirstSeed = other.FirstReport, other.FirstSeed
	}
	if u.InMemory == 0 {
		u.FirstPath = other.FirstPath
	}
	u.Findings += other.Findings
	u.InMemory += other.InMemory
}

// recordUnconfirmed records a finding that did not recur, unless it is only a note or the noise in known explains it.
func (rn *runner) recordUnconfirmed(f *finding, known noise) {
	root := ""
	if f.where == inAnswers {
		root = answerRoot
	}
	left := known.filter(root, slices.Clone(f.differences))
	compared := f.failure == nil && f.call == nil && f.where != inBytes
	if f.note || compared && len(left) == 0 {
		return
	}
	var u unconfirmed
	if compared && (f.where == inMemory || f.where == inFinalMemory) {
		u = unconfirmed{InMemory: 1, FirstPath: strings.TrimPrefix(left[0].Path, ".")}
	} else {
		u = unconfirmed{Findings: 1, FirstReport: rn.report(f), FirstSeed: rn.seed}
	}
	if rn.addTally != nil {
		rn.addTally(tally{unconfirmed: u})
	} else {
		rn.unconfirmed.merge(u)
	}
}

// reportUnconfirmed logs the findings that did not recur, unless the test has failed anyway.
func (rn *runner) reportUnconfirmed(u unconfirmed) {
	rn.t.Helper()
	if rn.failed {
		return
	}
	if u.Findings > 0 {
		text := fmt.Sprintf("%s did not recur in reruns. The machine may have a rare defect. The first one:\n%s",
			plural.Of(u.Findings, "violation"), u.FirstReport)
		if u.FirstSeed != 0 {
			text += "to try it again: " + rn.commandFor(u.FirstSeed)
		}
		rn.logOrFail(text, true)
	}
	if u.InMemory > 0 {
		rn.t.Logf("skipped: %s in memory that did not recur, the first at %q",
			plural.Of(u.InMemory, "difference"), u.FirstPath)
	}
}
