package fsmcheck

import (
	"testing"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmprogram"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
)

// spentLedger returns the ledger of a search whose steps are used up, with one block and one kind.
func spentLedger() *ledger {
	p := &fsmprogram.Program{Blocks: make([]fsmprogram.Block, 1), Kinds: []string{"put"},
		NewGenerator: func([]fsmlog.Log) fsmprogram.Generator { return noGenerator{} }}
	l := newLedger(p, nil, Options{Steps: 1}, true)
	l.generated.steps = 1
	return l
}

var onePut = route{entries: []entry{{Index: 1, Data: []byte("put")}}}

func TestAReadOfTheClockOutlivesTheBudget(t *testing.T) {
	l := spentLedger()
	l.frontier.addReads(onePut, []protocol.Site{{Source: protocol.Clock, Line: "fsm.go:1"}}, nil)
	cut, _ := l.frontier.propose(false, false)
	if _, ok := l.nextJob(); ok {
		t.Fatal("got a job, though another has the read")
	}

	l.giveBack(job{generates: true, proposal: cut})
	if l.walkCaveats() == nil {
		t.Error("the verdict would not mention the read")
	}
	if _, ok := l.nextJob(); !ok || !l.frontier.hasUrgent() {
		t.Error("the read is not judged")
	}
}

func TestAKindThatThePassNeedsOutlivesTheBudget(t *testing.T) {
	l := spentLedger()
	for misses := 0; ; misses++ {
		l.frontier.addWalk(&walk{kept: onePut.entries, owed: []reach{{goal: l.frontier.firstKind}}})
		if _, ok := l.nextJob(); ok != (misses < maxMisses) {
			t.Fatalf("after %d lost logs, there is a job: %t", misses, ok)
		} else if !ok {
			return
		}

		p, _ := l.frontier.propose(false, true)
		l.addAbandoned(job{generates: true, proposal: p}, &abandonment{reason: "it hung"})
	}
}
