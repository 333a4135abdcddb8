package check

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/synth"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// judgeContinued judges the roots of two replicas that apply the rounds 29 to 60.
func judgeContinued(t *testing.T, before *Verdict) Verdict {
	l := &history.Log{Header: history.Header{Replicas: 2}}
	for round := uint64(29); round <= 60; round++ {
		for node := range uint8(2) {
			l.Events = append(l.Events, history.Event{Kind: history.Applied, Round: round, Index: round, Node: node + 1})
		}
	}
	others := slices.DeleteFunc(Names(), func(name string) bool { return name == "root-agreement" })
	return Judge(t.Context(), l, Config{Without: others, Before: before})
}

func TestContinuedRunClaimsOnlyItsOwnRounds(t *testing.T) {
	if v := judgeContinued(t, nil); !strings.Contains(v.Sentence, "every one of 32 rounds") {
		t.Error(v.Sentence)
	}
}

// An observer's findings are not in the history. Judging a run again must keep them.
func TestJudgementFromOutsideStays(t *testing.T) {
	v := Verdict{Judgement: verdict.Undecided, Sentence: "UNDECIDED: n3 is unreachable.", Outside: true}
	for range 2 {
		if v = judgeContinued(t, new(v)); v.Judgement != verdict.Undecided || !strings.Contains(v.Sentence, "n3") {
			t.Fatal(v.Sentence)
		}
	}
}

// A plan that allows the loss of committed entries does not allow a missing sync, even after such a loss.
func TestLostWriteIsNeverExcused(t *testing.T) {
	l := &history.Log{Header: history.Header{Replicas: 2, MayLose: true}, Events: []history.Event{
		{Kind: history.Committed, Node: 1, Index: 1, Term: 1},
		{Kind: history.Committed, Node: 2, Index: 1, Term: 2},
		{Kind: history.WriteLost, Node: 1, Text: "its log is no longer valid"},
	}}
	if v := Judge(t.Context(), l, Config{}); v.Judgement != verdict.Violation || !strings.Contains(v.Sentence,
		"a power loss") {
		t.Error(v.Sentence)
	}
}

// judgeFaults judges a healthy cluster's history with one more fault for each of the given counts of effects. change
// edits the history first.
func judgeFaults(t *testing.T, change func(*history.Log), effects ...uint64) Verdict {
	l := synth.Make(synth.Config{Replicas: 3, Run: time.Second, Quiet: time.Second, Tick: 50 * time.Millisecond,
		Clients: 2, Checkpoint: 10, Trailing: 10})
	for i, n := range effects {
		l.Events = slices.Insert(l.Events, 0,
			history.Event{Kind: history.FaultBegin, Fault: uint32(i + 1), Text: "at 0s transfer"},
			history.Event{Kind: history.FaultEnd, Fault: uint32(i + 1), Count: n})
	}
	if change != nil {
		change(l)
	}
	return Judge(t.Context(), l, Config{})
}

func TestRunThatTestedNothingIsUndecided(t *testing.T) {
	command := func(outcome history.Outcome) func(*history.Log) {
		return func(l *history.Log) {
			l.Header.Command = "test"
			if outcome != 0 {
				l.Events = slices.Insert(l.Events, 0, history.Event{Kind: history.CommandEnded, Outcome: outcome})
			}
		}
	}
	interrupt := func(l *history.Log) { l.Events[len(l.Events)-1].Text = "interrupted" }
	crash := func(l *history.Log) {
		l.Events = slices.Insert(l.Events, 0, history.Event{Kind: history.Panicked, Node: 1, Text: "a bug"})
	}
	noAnswers := func(l *history.Log) {
		l.Events = slices.DeleteFunc(l.Events, func(e history.Event) bool { return e.Kind == history.Returned })
	}
	for _, c := range []struct {
		name     string
		effects  []uint64
		change   func(*history.Log)
		says     string
		untested bool
	}{
		{"no faults", nil, nil, "AGREED", false},
		{"one of two has an effect", []uint64{0, 3}, nil, "AGREED", false},
		{"no effect", []uint64{0, 0}, nil, "UNDECIDED: faults-fired: no fault had an effect (2 faults injected).", true},
		{"no effect, and a violation", []uint64{0}, crash, "VIOLATION", false},
		{"no effect, and a failed command", []uint64{0}, command(history.Refused), "VIOLATION", false},
		{"no effect, and another doubt", []uint64{0}, noAnswers, "UNDECIDED", false},
		{"interrupted", []uint64{0}, interrupt, "UNDECIDED: the run ended early: interrupted, and everything held", false},
		{"the command tested too little", []uint64{1}, command(history.Unknown), "UNDECIDED: command", true},
		{"the command's end is missing", []uint64{1}, command(0), "UNDECIDED: command", false},
	} {
		if v := judgeFaults(t, c.change, c.effects...); !strings.HasPrefix(v.Sentence, c.says) || v.Untested != c.untested {
			t.Errorf("%s: untested %t, %s; want %t, %s", c.name, v.Untested, v.Sentence, c.untested, c.says)
		}
	}
}

func TestRunWhoseFaultsNeverBeganIsUndecided(t *testing.T) {
	var l *history.Log
	judgeFaults(t, func(faultless *history.Log) { l = faultless })
	const want = "UNDECIDED: faults-fired: no fault had an effect (2 faults planned, none began)."
	if v := Judge(t.Context(), l, Config{Faults: 2}); v.Sentence != want || !v.Untested {
		t.Errorf("untested %t, %s; want true, %s", v.Untested, v.Sentence, want)
	}
	l.Events[len(l.Events)-1].Text = "interrupted"
	if v := Judge(t.Context(), l, Config{Faults: 2}); strings.Contains(v.Sentence, "none began") || v.Untested {
		t.Errorf("an interrupted run: untested %t, %s", v.Untested, v.Sentence)
	}
}

func TestBatchWithUntestedRuns(t *testing.T) {
	agreed, untested := judgeFaults(t, nil, 1), judgeFaults(t, nil, 0)
	for _, c := range []struct {
		name string
		runs []Verdict
		want verdict.Verdict
	}{
		{"all", []Verdict{untested, untested}, verdict.Undecided},
		{"some", []Verdict{untested, agreed, untested}, verdict.Agreed},
		{"and another doubt", []Verdict{untested, agreed, {Judgement: verdict.Undecided}}, verdict.Undecided},
		{"and a violation", []Verdict{untested, {Judgement: verdict.Violation}}, verdict.Violation},
	} {
		var b Batch
		for _, v := range c.runs {
			b.Add(v)
		}
		explained := strings.Contains(b.Sentence(nil), "2 undecided runs only tested too little")
		if got := b.Conclude("sim", uint64(len(c.runs)), false); got != c.want ||
			explained != (c.want == verdict.Agreed) {
			t.Errorf("%s: %s, want %s; %s", c.name, got, c.want, b.Sentence(nil))
		}
	}
}

func TestBatchListsASkippedStepOnce(t *testing.T) {
	const note = "Not run: the control"
	var b Batch
	for _, reason := range []string{"", note, note} {
		b.Add(Verdict{Judgement: verdict.Agreed, Findings: []Finding{{State: Held, Reason: reason}}})
	}
	if got := b.Sentence(nil); strings.Count(got, note) != 1 || b.Judgement([]history.MarkName{}) != verdict.Agreed {
		t.Errorf("got %q, want an agreed batch with %q once", got, note)
	}
}
