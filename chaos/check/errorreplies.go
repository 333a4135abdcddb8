package check

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// shownErrors is the number of methods whose errors a verdict's sentence names.
const shownErrors = 3

// OnlyErrors returns an explanation, with the most common errors, if no update succeeded and some replied with an
// error. Otherwise it returns "". In a run without updates, the same test is applied to the queries.
func OnlyErrors(calls []CallCount) string { return onlyErrors(calls).String() }

func onlyErrors(calls []CallCount) wording.Text {
	what, sent := deciding(calls)
	if slices.ContainsFunc(sent, CallCount.succeeded) {
		return nil
	}
	sent = slices.DeleteFunc(sent, func(c CallCount) bool { return c.Errors == 0 })
	if len(sent) == 0 {
		return nil
	}

	slices.SortStableFunc(sent, func(a, b CallCount) int { return cmp.Compare(b.Errors, a.Errors) })
	var commonest []wording.Text
	for _, c := range sent[:min(len(sent), shownErrors)] {
		commonest = append(commonest, wording.Format("%s returned the error %s (the commonest of %s)", c.subject(),
			c.ShortReason(), plural.Of(c.Errors, "error")))
	}
	return wording.Format("no %s succeeded, and %s. Name calls that can succeed with --call or --workload, or give "+
		"the program other --init arguments", what, wording.Join(commonest, "; "))
}

// onlyErrors is OnlyErrors for a run that chose its own calls. Those that the user has named or sent may be meant to
// fail.
func (s *Suite) onlyErrors(calls []CallCount) wording.Text {
	if h := &s.cfg.Header; h.Command != "" || !slices.Contains(h.Parameters, history.GeneratedCalls) {
		return nil
	}
	return onlyErrors(calls)
}
