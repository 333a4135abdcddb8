package check

import (
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/harness/watchreport"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

const watchesDoc = `A watch gets no answer of an older state than the one at the start of its poll, and none that the
query does not give on that state. It does not keep waiting while the query gives one other answer for 3 s, or for
longer if many or costly watches share the leader. A change that only time causes is judged only once a round has
brought it. Judged by inspected events, for which each leader runs the queries of up to 64 polls itself. Only a run
with a watch has this check.`

var watchesEntry = entry{name: "watches", doc: watchesDoc, losable: true}

// watches is the checker of the polls that leaders have judged (package watchcheck).
type watches struct{ judged, skipped uint64 }

func (c *watches) observe(e *history.Event) *Violation {
	switch r, ok := watchreport.Of(e); {
	case !ok:
	case r.Violation != "":
		return broken(e, "node %d: %s", e.Node, r.Violation)
	case r.IsJudged:
		c.judged++
	default:
		c.skipped++
	}
	return nil
}

func (c *watches) finish() Finding { return seen(c.judged, "polls of watches") }

// warnings says what was not judged. c may be nil.
func (c *watches) warnings() []wording.Text {
	if c == nil || c.skipped == 0 {
		return nil
	}
	return []wording.Text{wording.Format("too many watches waited at once, so %s not judged",
		plural(c.skipped, "poll was", "polls were"))}
}

func isPoll(e *history.Event) bool {
	_, ok := watchreport.Of(e)
	return ok
}
