package check

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// toldCalls is the number of recent calls that are kept for evidence.
const toldCalls = 1 << 10

// told keeps the Invoked and Returned events of recent calls, so that a violation can show the calls that it names.
type told struct {
	calls []toldCall
}

type toldCall struct{ invoked, returned history.Event }

func (t *told) learn(e *history.Event) {
	switch {
	case e.Op == 0:
	case e.Kind == history.Invoked:
		if t.calls == nil {
			t.calls = make([]toldCall, toldCalls)
		}
		t.calls[e.Op%toldCalls] = toldCall{invoked: *e}
	case e.Kind == history.Returned && t.calls != nil && t.calls[e.Op%toldCalls].invoked.Op == e.Op:
		t.calls[e.Op%toldCalls].returned = *e
	}
}

// complete adds the Invoked and Returned events of a violation's calls to its evidence, and sorts that by time.
func (t *told) complete(v *Violation) {
	for _, op := range v.Calls {
		if t.calls == nil || t.calls[op%toldCalls].invoked.Op != op {
			continue
		}
		c := &t.calls[op%toldCalls]
		for _, e := range []history.Event{c.invoked, c.returned} {
			known := func(k history.Event) bool { return k.Kind == e.Kind && k.Op == e.Op }
			if e.Kind != 0 && !slices.ContainsFunc(v.Evidence, known) {
				v.Evidence = append(v.Evidence, e)
			}
		}
	}
	slices.SortStableFunc(v.Evidence, func(a, b history.Event) int { return cmp.Compare(a.At, b.At) })
}
