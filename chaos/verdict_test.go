package chaos

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// wellRun is the evidence of a correct run with 3 replicas and 10 rounds.
func wellRun() Evidence {
	a := NewAgreement(AgreementConfig{Replicas: []string{"n1", "n2", "n3"}})
	e := Evidence{Settled: true, Traffic: Traffic{Updates: map[string]uint64{"replied": 1234, "trapped": 5}}}
	for i, name := range a.replicas {
		for round := fsm.RoundNumber(1); round <= 10; round++ {
			a.Report(i, att(round, 0))
		}
		e.Views = append(e.Views, ReplicaView{Name: name, Reachable: true, Reported: 10, Root: Root(rootOf(10, 0)),
			Report: ReplicaReport{Role: "follower", Round: 10}})
		e.Processes = append(e.Processes, localcluster.ProcessStatus{State: localcluster.ProcessRunning, Starts: 1})
	}
	e.Counts = a.Counts()
	return e
}

func TestJudge(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(e *Evidence)
		want   verdict.Verdict
		says   string
	}{
		{"well", func(*Evidence) {}, verdict.Agreed,
			"10 rounds, the same root on every replica after every round; last round 10"},
		{"a restart is no harm", func(e *Evidence) { e.Processes[1].Starts = 3 }, verdict.Agreed, ""},
		{"rounds under way are told", func(e *Evidence) { e.UnderWay, e.Views[0].Reported = 2, 12 }, verdict.Agreed,
			"10 rounds, the same root on every replica after every round; 2 later rounds were still under way; last round 10,"},
		{"no update replied", func(e *Evidence) {
			e.Traffic.Methods = []check.CallCount{{Method: "kv.put", Ended: "no-reply", Calls: 7}}
		}, verdict.Agreed, ". NO UPDATE REPLIED: 7 updates returned without calling msg_reply"},
		{"a skip is told", func(e *Evidence) {
			e.Counts.Witnessed[3], e.Counts.Witnessed[2] = 6, 4
			e.Counts.Replicas[1].Reported, e.Counts.Replicas[1].Skipped = 6, 4
		}, verdict.Agreed, "(6 by all; n2 resumed from a checkpoint past 4)"},
		{"a checkpoint that failed is told", func(e *Evidence) { e.Views[1].Counters.Failed = 1 }, verdict.Agreed,
			" CHECKPOINTS FAILED: n2 could not take 1 checkpoint that was due."},
		{"checkpoints that keep failing are told with the reason", func(e *Evidence) {
			e.Views[1].Counters.Failed, e.Views[1].Report.CheckpointFailure = 12, "no space left on device"
		}, verdict.Agreed, ". CHECKPOINTS FAILED: n2 could not take 12 checkpoints that were due, and its log grows until it can: no space left on device."},
		{"disagreement", func(e *Evidence) {
			e.Disagreement = &Disagreement{Round: 7, Agreed: []Witness{{"n1", Root(rootOf(7, 0))}}, Differs: Witness{"n3", Root(rootOf(7, 1))}}
		}, verdict.Disagreed, "round 7: n1 had root"},
		{"a replica found out", func(e *Evidence) {
			e.Views[1].Report.Diverged, e.Views[1].Report.Stopped = true, "diverged at round 9"
		}, verdict.Disagreed, "n2 detected it itself: diverged at round 9"},
		{"a process that ended as diverged", func(e *Evidence) {
			e.Processes[1] = localcluster.ProcessStatus{State: localcluster.ProcessDiverged,
				Exit: "diverged at round 9"}
		}, verdict.Disagreed, "n2 detected it itself: diverged at round 9"},
		{"equal roots and a failed audit", func(e *Evidence) {
			e.Audits = []MemoryAudit{{Replica: "n1", Incomplete: "timeout"}, {Replica: "n2", Mismatch: "page 3 differs"}}
		}, verdict.Disagreed, "n2: page 3 differs"},
		{"an incomplete audit", func(e *Evidence) {
			e.Audits = []MemoryAudit{{Replica: "n1", Pages: 16}, {Replica: "n2", Incomplete: "timeout"}}
		}, verdict.Undecided, "the memory of n2 was not audited: timeout"},
		{"not settled", func(e *Evidence) { e.Settled = false }, verdict.Undecided, "not seen at the same round"},
		{"unreachable", func(e *Evidence) {
			e.Settled, e.Views[2].Reachable = false, false
		}, verdict.Undecided, "n3: unreachable."},
		{"failed", func(e *Evidence) {
			e.Settled, e.Processes[2] = false, localcluster.ProcessStatus{State: localcluster.ProcessFailed,
				Exit: "disk full"}
		}, verdict.Undecided, "n3: failed (disk full)"},
		{"stopped applying", func(e *Evidence) {
			e.Settled, e.Views[2].Report.Stopped = false, "disk full"
		}, verdict.Undecided, "n3: stopped applying (disk full)"},
		{"a round with one witness", func(e *Evidence) {
			e.Counts.Witnessed[3], e.Counts.Witnessed[1] = 9, 1
		}, verdict.Undecided, "1 of 10 rounds were reported by fewer than two replicas"},
		{"missing on one", func(e *Evidence) {
			e.Counts.Witnessed[3], e.Counts.Witnessed[2] = 7, 3
			e.Counts.Replicas[2].Reported = 7
		}, verdict.Undecided, "n3 did not report 3 rounds"},
		{"nothing happened", func(e *Evidence) {
			e.Counts = NewAgreement(AgreementConfig{Replicas: []string{"n1", "n2", "n3"}}).Counts()
		}, verdict.Undecided, "no round was run"},
		{"nothing acknowledged", func(e *Evidence) { e.Traffic = Traffic{} }, verdict.Undecided,
			"no message was acknowledged"},
		{"everything traps", func(e *Evidence) {
			e.Traffic = Traffic{Updates: map[string]uint64{"trapped": 895, "rejected": 3}, Queries: map[string]uint64{"replied": 9},
				Methods: []check.CallCount{{Method: "kv.get", Query: true, Ended: "replied", Calls: 9}, {Method: "kv.put", Ended: "rejected", Calls: 3, Reason: "no"}, {Method: "kv.put", Ended: "trapped", Calls: 895, Reason: "unreachable"}}}
		}, verdict.Undecided, "no update succeeded, most often kv.put ended trapped: unreachable."},
		{"an endless loop", func(e *Evidence) {
			e.Traffic = Traffic{Updates: map[string]uint64{"out-of-fuel": 4}, Methods: []check.CallCount{{Method: "kv.spin", Ended: "out-of-fuel", Calls: 4, Reason: "out of fuel"}}}
		}, verdict.Undecided, "no update succeeded, most often kv.spin ended out-of-fuel: out of fuel."},
		{"only queries, and all trap", func(e *Evidence) {
			e.Traffic = Traffic{Queries: map[string]uint64{"trapped": 4}, Methods: []check.CallCount{{Method: "kv.get", Query: true, Ended: "trapped", Calls: 4}}}
		}, verdict.Undecided, "no query succeeded, most often kv.get ended trapped."},
		{"alone", func(e *Evidence) {
			a := NewAgreement(AgreementConfig{Replicas: []string{"n1"}})
			a.Report(0, att(1, 0))
			e.Views, e.Processes, e.Counts = e.Views[:1], e.Processes[:1], a.Counts()
		}, verdict.Undecided, "a single replica"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := wellRun()
			c.change(&e)
			v := Judge(e)
			if v.Judgement != c.want || !strings.Contains(v.Sentence, c.says) {
				t.Errorf("got %s: %s\nwant %s with %q", v.Judgement, v.Sentence, c.want, c.says)
			}
		})
	}
}

func TestVerdictWrite(t *testing.T) {
	e := wellRun()
	e.Traffic.Queries = map[string]uint64{"replied": 7}
	e.Traffic.Refused, e.Traffic.LastError = 2, "no leader"
	e.Traffic.Methods = []check.CallCount{{Method: "kv.put", Ended: "replied", Calls: 1234, Reason: ""}, {Method: "kv.put", Ended: "trapped", Calls: 5, Reason: "unreachable"}}
	e.Processes[2].Starts = 2
	e.Views[1].Counters.Checkpoints, e.Views[1].Counters.Failed = 4, 2
	v := Judge(e)
	v.Elapsed = 2 * time.Second
	var b strings.Builder
	if err := v.Write(&b, wording.Text.String); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"2s: 1,246 messages acknowledged (623 a second) in 10 rounds (5 a second)",
		"updates: 1,234 replied, 5 trapped;", "queries: 7 replied;", "errors: 2 refused, 0 with an unknown outcome; the last: no leader",
		"\nMETHOD  ENDED    CALLS  COMMONEST REASON\nkv.put  replied  1,234\n        trapped  5      unreachable\n",
		"n3       follower  10     " + rootOf(10, 0).String()[:12] + "  10        0        0             1         0",
		"  4 (2 failed)  0         0", "AGREED: 3 replicas",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("does not say %q:\n%s", want, b.String())
		}
	}
}

func TestProgressLines(t *testing.T) {
	e := wellRun()
	e.Views[0].Report.Role, e.Views[0].Report.Checkpoint = "leader", 8
	e.Processes[1].State = localcluster.ProcessRestarting
	e.Views[2].Reachable = false
	e.Views[2].Report.CheckpointFailure = "no space left"
	p := progressOf(e.Views, e.Processes)
	p.Elapsed, p.RoundsPerSecond, p.MessagesPerSecond = 1500*time.Millisecond, 1234.4, 5
	p.Latency = Latency{P50: 1234567, P99: 12345678}
	p.agreed = att(9, 0)
	p.Replicas = append(p.Replicas, p.Replicas[0])
	want := []string{
		"1.5s  1,234 rounds/s  5 msg/s  p50 1.23ms p99 12.3ms  0 compared  ckpt 8",
		"all agree on round 9, root " + rootOf(9, 0).String()[:8],
		"n1 leader 10  n2 restarting 10  n3 unreachable 10",
		"n1 leader 10",
		"n3 CANNOT TAKE CHECKPOINTS: no space left",
	}
	if got := p.Lines(); !slices.Equal(got, want) {
		t.Errorf("got\n%q, want\n%q", got, want)
	}
}

// The progress line says "all agree" only of a round that every replica has reported, with one root.
func TestNewestAgreed(t *testing.T) {
	a := NewAgreement(AgreementConfig{Replicas: []string{"n1", "n2", "n3"}})
	var known fsm.Attestation
	want := func(why string, round fsm.RoundNumber) {
		t.Helper()
		if known = a.newestAgreed(known, 9); known.Round != round || round > 0 && known != att(round, 0) {
			t.Errorf("%s: got %+v, want round %d", why, known, round)
		}
	}
	for round := fsm.RoundNumber(1); round <= 9; round++ {
		a.Report(0, att(round, 0))
		a.Report(1, att(round, 0))
	}
	want("n3 is silent", 0)
	a.Report(2, att(1, 0))
	a.Skip(2, 2, 4)
	want("n3 has skipped rounds", 1)
	a.Report(2, att(5, 0))
	want("n3 has resumed", 5)
	a.Report(2, att(5, 1))
	want("n3 has replayed the round with another root", 1)
}

// A replica that was wiped must not be shown with what it had before.
func TestProgressOfAWipedReplica(t *testing.T) {
	e := wellRun()
	e.Views[0].Report.PID, e.Processes[0].PID = 7, 8 // the process of the last answer is not the one that runs
	e.Views[1].Report.Joining, e.Views[1].Report.Round, e.Views[1].Report.Root = true, 0, Root{}
	p := progressOf(e.Views, e.Processes)
	if r := p.Replicas[0]; r.State != "starting" {
		t.Errorf("a new process is shown as %+v", r)
	}
	if r := p.Replicas[1]; r.State != "joining" || r.Round != 0 || r.Root != (Root{}) {
		t.Errorf("a replica with a new folder is shown as %+v", r)
	}
}

// A report must not say "agreed" unless both the run and the checkers do.
func TestReportHasTheWorseJudgement(t *testing.T) {
	for _, c := range []struct {
		run          verdict.Verdict
		checks, want verdict.Verdict
	}{
		{verdict.Agreed, verdict.Agreed, verdict.Agreed}, {verdict.Agreed, verdict.Undecided, verdict.Undecided},
		{verdict.Undecided, verdict.Agreed, verdict.Undecided},
		{verdict.Disagreed, verdict.Agreed, verdict.Violation}, {verdict.Disagreed, verdict.Undecided,
			verdict.Violation},
	} {
		if got := (Verdict{Judgement: c.run}).overrule(check.Verdict{Judgement: c.checks}).Judgement; got != c.want {
			t.Errorf("run %s, checkers %s: the report says %s, want %s", c.run, c.checks, got, c.want)
		}
	}
}

func TestAnOpenCheckLeavesARunUndecided(t *testing.T) {
	e := wellRun()
	e.Checks = &check.Verdict{Judgement: verdict.Undecided, Findings: []check.Finding{{Checker: "apply-order",
		State: check.Open, Reason: "no round was applied"}}}
	if v := Judge(e); v.Judgement != verdict.Undecided || !strings.Contains(v.Sentence, "apply-order: no round") {
		t.Error(v.Sentence)
	}
}
