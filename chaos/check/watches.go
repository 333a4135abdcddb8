package check

import (
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

const watchesDoc = `A watch gets no answer of an older state than the one at the start of its poll, and none that the
query does not give on that state. It does not keep waiting while the query gives only other answers for 3 s, or for
longer if many or costly watches share the leader. A change that only time causes is judged only once a round has
brought it. Judged by inspected events, for which each leader runs the queries of up to 64 polls itself. Only a run
with a watch has this check.`

var watchesEntry = entry{name: "watches", doc: watchesDoc, losable: true}

// watches is the checker of the polls that leaders have judged (package watchcheck).
type watches struct{ totals history.WatchTotals }

func (c *watches) observe(e *history.Event) *Violation {
	r, ok := history.WatchReportOf(e)
	switch {
	case r.Violation != "":
		return broken(e, "node %d: %s", e.Node, r.Violation)
	case ok:
		c.totals.Add(r)
	}
	return nil
}

func (c *watches) finish() Finding { return seen(uint64(c.totals.Judged), "polls of watches") }

// warnings returns those of the leaders, and says what was not judged. c may be nil.
func (c *watches) warnings() (all []wording.Text) {
	if c == nil {
		return nil
	}
	for _, text := range c.totals.Warnings {
		all = append(all, wording.Verbatim(text).Escaped())
	}
	if c.totals.Skipped > 0 {
		all = append(all, wording.Format(history.WatchSkipReasons+", so %s not judged",
			plural.Irregular(c.totals.Skipped, "poll was", "polls were")))
	}
	return all
}

func isPoll(e *history.Event) bool {
	_, ok := history.WatchReportOf(e)
	return ok
}
