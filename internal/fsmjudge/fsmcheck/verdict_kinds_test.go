package fsmcheck

import (
	"testing"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmprogram"
)

func TestEitherGuessAtKindsSuffices(t *testing.T) {
	for _, c := range []struct {
		succeeded, others, othersSucceeded int
		tooFew                             bool
	}{
		{succeeded: 2, tooFew: true},
		{succeeded: 2, others: 3, othersSucceeded: 1, tooFew: true},
		{succeeded: 2, others: 3, othersSucceeded: 2},
		{succeeded: 3, others: 3},
	} {
		l := &ledger{program: &fsmprogram.Program{OtherBranches: c.others}, kinds: make([]Kind, 5),
			coverage: coverage{otherBranches: make([]int, c.othersSucceeded)}}
		if got := l.hasTooFewKinds(c.succeeded); got != c.tooFew {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
