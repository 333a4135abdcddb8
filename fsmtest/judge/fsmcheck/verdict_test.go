package fsmcheck

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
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
		tl := &tally{program: &fsmprogram.Program{OtherBranches: c.others}, options: &Options{}, kinds: make([]Kind, 5),
			otherBranches: make([]int, c.othersSucceeded)}
		for k := range c.succeeded {
			tl.kinds[k].Succeeded = 1
		}
		if got := tl.hasTooFewKinds(); got != c.tooFew {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestCaveatsKeepTheirOrder(t *testing.T) {
	s := newSearch(&fsmprogram.Program{}, []fsmlog.Log{{Entries: make([]fsmlog.Entry, 1)}}, Options{})
	s.observed.survey.Database = true
	s.frontier.AddSeed(fsmlog.Log{})
	s.faults.hangs = maxFaultHangs

	want := []string{"1 of the recorded logs", "no new terms", "no large state", "the kinds of command", "no restart",
		"the search ended before", "no further crash"}
	if got := s.searchCaveats(); !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("got %q", got)
	}
}
