package chaoscmd

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/chaosrun"
)

func TestBriefVerdict(t *testing.T) {
	var got strings.Builder
	out := newChaosOutput(&got, false)
	out.brief = true
	out.screen.Terminal = true
	out.verdict(chaosRun{Rerun: "cluster chaos --seed 1", Verdict: check.Verdict{
		Judgement: verdict.Violation,
		Sentence:  "VIOLATION: the roots differ.",
		Faults: []check.FaultCount{
			{Text: "at 1s corrupt-log nodes=1", Struck: 1},
			{Text: "at 2s for 1s kill nodes=1", Struck: 1},
			{Text: "at 4s for 1s kill nodes=all", Struck: 3},
			{Text: "at 4s for 1s pause nodes=1"},
			{Text: "at 4s for 9s pause nodes=2", Begun: true},
		},
		Findings: []check.Finding{
			{Checker: "log-matching", State: check.Held},
			{Checker: "liveness", State: check.Open},
			{Checker: "root-agreement", State: check.Broken, Violation: &check.Violation{Where: []string{"page 7"}}},
		},
	}})
	const want = `faults   3 of 5 had an effect: 2 kill, 1 corrupt-log; 1 still active at the end
checks   1 held; violated: root-agreement; undecided: liveness

VIOLATION: the roots differ.
  page 7
shrink   cluster chaos --seed 1 --shrink
again    cluster chaos --seed 1
`
	if got.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", &got, want)
	}
}

func TestBriefAdviceIfMostMethodsFail(t *testing.T) {
	good := check.Success{Method: "app.get", Calls: 3, Succeeded: 3}
	bad := check.Success{Method: "app.put", Calls: 3}
	for _, tc := range []struct {
		name    string
		verdict check.Verdict
		advised bool
	}{
		{name: "most fail", verdict: check.Verdict{Judgement: verdict.Agreed, Successes: check.Successes{good, bad,
			bad}}, advised: true},
		{name: "half fail", verdict: check.Verdict{Judgement: verdict.Agreed, Successes: check.Successes{good, bad}}},
		{name: "not called", verdict: check.Verdict{Judgement: verdict.Agreed, Successes: check.Successes{good, bad,
			{Method: "app.rare"}}}},
		{name: "an upgrade fails",
			verdict: check.Verdict{Judgement: verdict.Agreed, Successes: check.Successes{good, bad,
				{Method: "app:upgrade", Calls: 1}}}},
		{name: "no pass", verdict: check.Verdict{Judgement: verdict.Undecided, Successes: check.Successes{bad}}},
	} {
		var got strings.Builder
		out := newChaosOutput(&got, false)
		out.brief = true
		out.own = true
		out.verdict(chaosRun{Verdict: tc.verdict})

		advised := strings.Contains(got.String(), "never succeeded")
		if advised != tc.advised || advised && !strings.HasPrefix(got.String(), "calls    2 of 3 methods") {
			t.Errorf("%s: got:\n%s", tc.name, &got)
		}
	}
}

// The brief output explains the row "certain" and does not repeat the count of faults. The full output keeps both.
func TestBriefRewordsRows(t *testing.T) {
	simulated := chaosrun.Outcome{Faults: 4, Struck: 3, Took: time.Second, Sim: &sim.Result{Simulated: 2 * time.Second}}
	processes := chaosrun.Outcome{Faults: 4, Struck: 3, Verified: 2, Real: new(real.Result)}
	for _, tc := range []struct {
		brief   bool
		outcome chaosrun.Outcome
		want    string
	}{
		{true, simulated, "\nrun      2s simulated in 1s: "},
		{true, processes, "\nrun      after 2 of the faults all replicas were seen equal again:"},
		{true, simulated, "\ncertain  the failure was unavoidable from 3.085s: node 1 stalls\n"},
		{false, simulated, "\n4 faults, 3 had an effect; 2s simulated in 1s: "},
		{false, simulated, "\ncertain  from 3.085s: node 1 stalls\n"},
	} {
		var got strings.Builder
		out := newChaosOutput(&got, false)
		out.brief = tc.brief
		tc.outcome.Verdict = check.Verdict{
			Judgement: verdict.Violation,
			Findings:  []check.Finding{{Checker: "liveness", State: check.Broken}},
			Certain: &check.Certain{At: 3085 * time.Millisecond,
				Events: []history.Event{{Kind: history.Note, Text: "node 1 stalls"}}},
		}
		out.verdict(chaosRun{Outcome: tc.outcome})
		if !strings.Contains(got.String(), tc.want) {
			t.Errorf("brief=%v: no %q in:\n%s", tc.brief, tc.want, &got)
		}
	}
}

// A false property that needs no faults is explained by its calls, not by the cluster's events or its other checks.
func TestBriefVerdictOfAFalseProperty(t *testing.T) {
	var got strings.Builder
	out := newChaosOutput(&got, false)
	out.brief = true
	out.verdict(chaosRun{story: &story.Story{Summary: story.NoFaults + ":"},
		Verdict: check.Verdict{
			Judgement: verdict.Violation,
			Certain:   &check.Certain{At: time.Second},
			Findings: []check.Finding{
				{Checker: "log-matching", State: check.Held},
				{Checker: "liveness", State: check.Open},
				{Checker: "replay-equivalence", State: check.Unseen},
				{Checker: check.Properties, State: check.Broken},
			},
		}})
	if text := got.String(); strings.Contains(text, "certain") ||
		!strings.Contains(text, "\nchecks   1 held; violated: properties\n") {
		t.Errorf("got:\n%s", text)
	}
}

func TestSummaryOfABatch(t *testing.T) {
	const counts = "2 runs: 2 agreed, 0 with a violation, 0 undecided, 0 failed; 600 rounds, 1100 calls."
	const missed = " Nothing is proved about what never happened: disk-full."
	for _, tc := range []struct {
		name            string
		brief, terminal bool
		judgement       verdict.Verdict
		next, want      string
	}{
		{name: "a terminal", brief: true, terminal: true, judgement: verdict.Agreed, want: "AGREED: " + counts +
			"\n  Not tested: 1 rare path of the replicas, which more seeds may reach (--verbose names them)." +
			"\nspeed    fast\n"},
		{name: "undecided on a terminal", brief: true, terminal: true, judgement: verdict.Undecided,
			want: "UNDECIDED: " + counts + "\n " + missed + "\nspeed    fast\n"},
		{name: "a pipe", brief: true, judgement: verdict.Agreed, want: counts + missed + "\nfast\nverdict  agreed\n"},
		{name: "verbose on a terminal", terminal: true, judgement: verdict.Agreed, next: "more",
			want: counts + missed + "\nfast\nnext     more\nverdict  agreed\n"},
		{name: "verbose", judgement: verdict.Agreed, want: counts + missed + "\nfast\n"},
	} {
		var got strings.Builder
		out := newChaosOutput(&got, false)
		out.brief, out.screen.Terminal = tc.brief, tc.terminal
		b := &batch{sum: check.Batch{Runs: [4]uint64{0: 2}, Rounds: 600, Calls: 1100}}
		end := &batchEnd{judgement: tc.judgement, figures: "fast", next: tc.next}
		out.summary(b, []history.MarkName{history.MarkDiskFull}, end)
		if got.String() != "\n"+tc.want {
			t.Errorf("%s: got:%s\nwant:\n%s", tc.name, &got, tc.want)
		}
	}
}

// One seed's Take never succeeded, and another's did. Put never did.
func TestPassingCampaignEndsWithItsVerdict(t *testing.T) {
	for _, onTerminal := range []bool{true, false} {
		var got strings.Builder
		out := newChaosOutput(&got, false)
		out.brief, out.own = true, true
		out.screen.Terminal = onTerminal
		out.notJudged = "The application was not judged."

		b := &batch{out: out, found: chaosFound{twice: 1}}
		never := check.NeverSucceeded([]check.CallCount{{Method: "app.put", Ended: "trapped", Calls: 1},
			{Method: "app.take", Query: true, Ended: "trapped", Calls: 1}})
		idle := []check.FaultCount{{Text: "at 1s pause"}}
		skipped := []check.Finding{{Reason: "Not run: a restore with few open files: too many"}}
		for _, v := range []check.Verdict{{Judgement: verdict.Agreed, Warnings: never, Faults: idle, Findings: skipped},
			{Judgement: verdict.Agreed, Successes: check.Successes{{Method: "app.take", Name: "Take", Calls: 1,
				Succeeded: 1}}}} {
			b.sum.Add(v)
			b.addWarnings(&chaosRun{Plan: new(plan.Plan), Verdict: v})
		}
		b.sayWarnings()
		end := &batchEnd{judgement: verdict.Agreed, figures: "fast", next: "more"}
		out.summary(b, []history.MarkName{history.MarkDiskFull}, end)

		text := got.String()
		parts := []string{"app.take (query) never", "disk-full", "never had an effect", "open files", "fast", "twice"}
		for _, part := range parts {
			if strings.Contains(text, part) == onTerminal {
				t.Errorf("terminal: %t; %q in:\n%s", onTerminal, part, text)
			}
		}
		endsWithVerdict := strings.HasSuffix(text, "Take 1 of 1.\n  The application was not judged.\n")
		if !strings.Contains(text, "app.put never succeeded") || endsWithVerdict != onTerminal {
			t.Errorf("terminal: %t; got:\n%s", onTerminal, text)
		}
	}
}
