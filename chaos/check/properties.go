package check

import (
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Properties is the name of the checker that judges the user's application.
const Properties = "properties"

const propertiesDoc = `The application's own properties are true. A Boolean query named invariant_* must be true in
every state; it is sampled during the run and asked at the end. One named at_rest_* must be true at the end, when no
call is outstanding and timers have had their chance. A trap counts as false. A property without an answer leaves the
run undecided. An ordinary Go package also has no runtime error, no result that cannot be sent, and no upgrade to itself
that changes its state. Judged by the events "judged", and by notes of defects.`

// maxUndecided bounds how many undecided properties a finding names.
const maxUndecided = 3

// properties is the checker of the application's properties. It keeps the newest Judged event of each property, by
// Event.Slot.
type properties map[uint32]history.Event

func startProperties(*Suite) checker { return properties{} }

func (p properties) observe(e *history.Event) *Violation {
	if text, isDefect := strings.CutPrefix(e.Text, history.DefectNote); isDefect && e.Kind == history.Note {
		return broken(e, "after round %d, %s", e.Round, text)
	}
	if e.Kind != history.Judged {
		return nil
	}
	p[e.Slot] = *e
	if e.Outcome == history.Refused {
		return broken(e, "after round %d, %s", e.Round, e.Text)
	}
	return nil
}

func (p properties) finish() Finding {
	if len(p) == 0 {
		return Finding{State: Unseen, Of: "answers of properties", Reason: "the application was not judged"}
	}
	f := Finding{State: Held, Of: "answers of " + plural.Of(len(p), "property")}
	for _, e := range p {
		f.Checked += e.Count
		if e.Outcome != history.OK {
			f.State = Open
		}
	}
	f.Reason = p.undecided().String()
	return f
}

// undecided lists the properties that did not hold, with their reasons.
func (p properties) undecided() wording.Text {
	var open []wording.Text
	for _, slot := range slices.Sorted(maps.Keys(p)) {
		if e := p[slot]; e.Outcome != history.OK {
			open = append(open, wording.Property(e.Text))
		}
	}
	if more := len(open) - maxUndecided; more > 0 {
		open = append(open[:maxUndecided], wording.Format("and %d more", more))
	}
	return wording.Join(open, "; ")
}
