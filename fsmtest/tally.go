package fsmtest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// tally counts what a child process has checked, and what it could not check.
type tally struct {
	unconfirmed
	Paused   int            // runs with pauses between commands that finished
	Unjudged int            // runs with pauses whose snapshots differ for an unknown reason (unseen_clock.go)
	Clusters int            // simulated clusters that ran to their end and were checked
	Late     int            // simulated clusters that stalled or timed out, and were not compared
	Struck   map[string]int // number of faults that had an effect, by kind
	// Operations counts the operations of Options.Client, and Answers those whose answers were checked. Undecided
	// counts the clusters whose answers were not, because the search for an order reached its limit.
	Operations, Answers, Undecided int
}

// tallyCalls counts the client operations of one cluster.
func tallyCalls(calls []*request, decided bool) tally {
	t := tally{Operations: len(calls)}
	if !decided {
		t.Undecided = 1
		return t
	}
	for _, c := range calls {
		if c.answer != nil {
			t.Answers++
		}
	}
	return t
}

// reportAnswers logs how many of the clients' answers were checked. The test fails if clients sent operations but
// none of the answers could be checked.
func (rn *runner) reportAnswers(t tally) {
	rn.t.Helper()
	rn.reproCommand = ""
	switch {
	case t.Answers > 0:
		rn.t.Logf("checked %s to %s of clients", plural.Of(t.Answers, "answer"),
			plural.Of(t.Operations, "operation"))
	case t.Operations > 0 && t.Undecided == 0:
		rn.logOrFail(fmt.Sprintf("no answer to a client was checked: all %d operations ended with an error or timed out.\n"+
			"Client.Do must return an error only if the outcome is unknown.", t.Operations), false)
	}
	if t.Undecided > 0 {
		rn.logOrFail(fmt.Sprintf("the clients' answers in %s were not checked: the search for an order gave up after %d "+
			"steps. Operations that end with an error from Client.Do lengthen it most.",
			plural.Of(t.Undecided, "cluster"), linearizerSteps), t.Answers > 0)
	}
}

func (t *tally) add(other tally) {
	if t.Struck == nil {
		t.Struck = map[string]int{}
	}
	t.merge(other.unconfirmed)
	t.Paused += other.Paused
	t.Unjudged += other.Unjudged
	t.Clusters += other.Clusters
	t.Late += other.Late
	t.Operations += other.Operations
	t.Answers += other.Answers
	t.Undecided += other.Undecided
	for kind, n := range other.Struck {
		t.Struck[kind] += n
	}
}

func (t *tally) faults() string {
	var words []string
	for kind, n := range t.Struck {
		words = append(words, fmt.Sprintf("%s %d", kind, n))
	}
	slices.Sort(words)
	return strings.Join(words, ", ")
}
