package report

import (
	"cmp"
	"io"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
)

// pictureCalls limits the calls in a linearizability diagram, to keep it readable.
const pictureCalls = 120

// Picture writes porcupine's diagram of the last calls before the first linearizability violation, or of the newest
// calls if there is none.
func Picture(w io.Writer, l *history.Log, v check.Verdict) error {
	calls, until := apart(l.Events, until(v))
	ops := check.Answered((&history.Log{Events: calls}).Operations())
	end := len(ops)
	for end > 0 && ops[end-1].Call > int64(until) {
		end--
	}
	ops = ops[max(0, end-pictureCalls):end]
	result, info := porcupine.CheckOperationsVerbose(check.GuidedModel(ops), ops, pictureTime/10)
	if result != porcupine.Ok {
		_, info = porcupine.CheckOperationsVerbose(check.Model(), ops, pictureTime)
	}
	return porcupine.Visualize(check.Model(), info, w)
}

// until returns the time up to which calls appear in the diagram: that of the first linearizability violation, or
// history.NoReturn if there is none.
func until(v check.Verdict) time.Duration {
	for _, f := range v.Findings {
		if f.Checker == "linearizability" && f.Violation != nil {
			return f.Violation.At
		}
	}
	return history.NoReturn
}

// apart returns the Invoked and Returned events in time order, shifted by nanoseconds so that no two have the same
// time. In virtual time a client's next call starts at the instant the previous one returns, so the diagram would
// otherwise show them as overlapping. Simultaneous events keep their recorded order. The parameter until is a cutoff
// time; moved is that time, shifted so that the same events precede it.
func apart(events []history.Event, until time.Duration) (calls []history.Event, moved time.Duration) {
	for _, e := range events {
		if e.Kind == history.Invoked || e.Kind == history.Returned {
			calls = append(calls, e)
		}
	}
	slices.SortStableFunc(calls, func(a, b history.Event) int { return cmp.Compare(a.At, b.At) })
	moved, last := until, time.Duration(-1)
	for i := range calls {
		at := calls[i].At
		calls[i].At = max(at, last+1)
		if last = calls[i].At; at <= until {
			moved = max(moved, last)
		}
	}
	return calls, moved
}
