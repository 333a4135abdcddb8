package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Evidence holds the observations from which Judge derives a run's verdict.
type Evidence struct {
	// Views and Processes hold the final state of each replica and of its process, in the order of the cluster's
	// members.
	Views     []ReplicaView
	Processes []localcluster.ProcessStatus
	Counts    AgreementCounts
	// Disagreement is the first disagreement that the Observer found, or nil.
	Disagreement *Disagreement
	// Settled is whether all replicas were seen at the same round in the end.
	Settled bool
	// UnderWay counts the newest rounds that not every replica had reported when the run ended, because timers or
	// heartbeats kept creating rounds. These rounds are excluded from Counts.
	UnderWay uint64
	Traffic  Traffic
	// Checks is the checkers' verdict on the run's history, or nil if there is no history.
	Checks *check.Verdict
	// Audits has the full memory audit of each replica. Run always sets it.
	Audits []MemoryAudit

	early     string // why the run ended before reaching its goal, or ""
	generated bool   // RunConfig.Generated
	// own is set if the run has a canister of the user's.
	own bool
}

// Verdict is the result of a run.
type Verdict struct {
	//lint:ignore U1000 package wording calls its promoted method
	wordings

	// Judgement is Violation if the replicas agree but a property of the application is false, and Disagreed for any
	// other failure.
	Judgement verdict.Verdict `json:"judgement"`
	// Sentence states the judgement and its reasons.
	Sentence     string           `json:"sentence"`
	Replicas     []ReplicaVerdict `json:"replicas"`
	Rounds       AgreementCounts  `json:"rounds"`
	Disagreement *Disagreement    `json:"disagreement,omitempty"`
	Traffic      Traffic          `json:"traffic"`
	// Elapsed is how long the clients ran.
	Elapsed time.Duration `json:"elapsed_ns"`
	// Checks holds the finding of each checker of package check.
	Checks []check.Finding `json:"checks,omitempty"`
	// Successes is copied from check.Verdict.Successes.
	Successes check.Successes `json:"successes,omitempty"`
	// Warnings are copied from check.Verdict.Warnings.
	Warnings []string `json:"warnings,omitempty"`
	// Audits has the full memory audit of each replica.
	Audits []MemoryAudit `json:"audits,omitempty"`
}

// wordings has the parts of a verdict's sentence, from which the commands render it.
type wordings = wording.Book

// ReplicaVerdict is one line of the verdict's table.
type ReplicaVerdict struct {
	Name string `json:"name"`
	// State is the replica's role if it was healthy at the end. Otherwise it names the problem, which Reason explains.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Round is the newest round that the replica reported, and Root its root after that round.
	Round fsm.RoundNumber `json:"round"`
	Root  Root            `json:"root"`
	ReplicaCounts
	// Missing counts the rounds that the replica neither reported nor skipped.
	Missing     uint64 `json:"missing"`
	Checkpoints uint64 `json:"checkpoints"`
	// CheckpointsFailed counts the due checkpoints that it could not take, CheckpointFailure is why the last try failed.
	CheckpointsFailed uint64 `json:"checkpoints_failed"`
	CheckpointFailure string `json:"checkpoint_failure,omitempty"`
	Restarts          int    `json:"restarts"`
	Installs          uint64 `json:"installs"`
}

// Judge combines the findings of the observer and the checkers, using check.Grounds. It is a pure function of the
// evidence.
func Judge(e Evidence) Verdict {
	v := Verdict{Rounds: e.Counts, Disagreement: e.Disagreement, Traffic: e.Traffic, Audits: e.Audits}
	for i := range e.Views {
		v.Replicas = append(v.Replicas, judgeReplica(e, i))
	}
	mismatches, unaudited := auditFindings(e.Audits)
	grounds := check.Grounds{Broken: append(disagreements(v), mismatches...), Open: doubts(v, e)}
	if len(grounds.Open) == 0 {
		grounds.Open = unaudited
	}
	application := false // only a property is broken
	if e.Checks != nil {
		v.Checks = e.Checks.Findings
		if len(grounds.Open) == 0 {
			grounds.Open = openChecks(v.Checks)
		}
		if len(grounds.Broken) == 0 && e.Checks.Judgement == verdict.Violation {
			_, violation, _ := strings.Cut(e.Checks.Sentence, ": ")
			grounds.Broken = []string{strings.TrimSuffix(violation, ".")}
			application = !slices.ContainsFunc(v.Checks, func(f check.Finding) bool {
				return f.State == check.Broken && f.Checker != check.Properties
			}) && e.Checks.Leading == check.Properties
		}
	}
	judgement, reasons := grounds.Judge()
	v.Judgement = judgement
	if judgement == verdict.Violation && !application {
		v.Judgement = verdict.Disagreed
	}
	v.Sentence = strings.ToUpper(string(v.Judgement)) + ": " + reasons + "."
	if e.Checks != nil && e.own {
		v.Successes = e.Checks.Successes
	}
	if judgement == verdict.Agreed {
		v.Sentence = agreement(v, e.UnderWay) + check.NoneReplied(v.Traffic.Methods) + v.Successes.Sentence()
	}
	v.Sentence += checkpointTrouble(v)
	if e.Checks != nil {
		v.Warnings = e.Checks.Warnings
		v.Sentence += e.Checks.WarningText()
	}
	wording.Record(&v, wording.Within(v.Sentence, e.quoted(judgement)...))
	return v
}

// quoted returns the findings about the user's programs that a sentence with the judgement j may quote, in its order.
func (e *Evidence) quoted(j verdict.Verdict) (texts []wording.Text) {
	if j == verdict.Undecided {
		noneDone, allErrors, _ := check.Shortfalls(e.Traffic.Methods)
		texts = append(texts, noneDone, allErrors)
	}
	if e.Checks == nil {
		return texts
	}

	for _, f := range e.Checks.Findings {
		if f.Checker == check.Properties && f.State != check.Held {
			texts = append(texts, wording.Of(e.Checks, f.Reason))
		}
	}
	return append(texts, wording.Of(e.Checks, e.Checks.WarningText()))
}

// openChecks returns the checkers' undecided findings. It omits liveness, because a run may send only queries.
func openChecks(findings []check.Finding) (open []string) {
	for _, f := range findings {
		if f.State == check.Open && f.Checker != "liveness" {
			open = append(open, f.Checker+": "+f.Reason)
		}
	}
	return open
}

// checkpointTrouble describes the replicas that failed to take due checkpoints. Their roots are still valid, but their
// logs grow and must be replayed at the next start.
func checkpointTrouble(v Verdict) string {
	var b strings.Builder
	for _, r := range v.Replicas {
		if r.CheckpointsFailed == 0 && r.CheckpointFailure == "" {
			continue
		}
		n := max(1, r.CheckpointsFailed)
		fmt.Fprintf(&b, " CHECKPOINTS FAILED: %s could not take %s that %s due", r.Name,
			display.Count(n, "checkpoint"), plural.Word(n, "was", "were"))
		if r.CheckpointFailure != "" {
			fmt.Fprintf(&b, ", and its log grows until it can: %s", strings.TrimSuffix(r.CheckpointFailure, "."))
		}
		b.WriteString(".")
	}
	return b.String()
}

// Values of ReplicaVerdict.State, in addition to the Raft roles and the final values of ProcessState.
const (
	stateUnreachable = "unreachable"
	stateStopped     = "stopped applying"
)

func judgeReplica(e Evidence, i int) ReplicaVerdict {
	view, process := e.Views[i], e.Processes[i]
	r := ReplicaVerdict{
		Name: view.Name, State: view.Report.Role, Round: view.Reported, Root: view.Root,
		ReplicaCounts: e.Counts.Replicas[i], Missing: e.Counts.Missing(i),
		CheckpointsFailed: view.Counters.Failed, CheckpointFailure: view.Report.CheckpointFailure,
		Checkpoints: view.Counters.Checkpoints, Restarts: process.Restarts(), Installs: view.Counters.Installs,
	}
	switch {
	case view.Report.Diverged:
		r.State, r.Reason = string(localcluster.ProcessDiverged), view.Report.Stopped
	case process.Final():
		r.State, r.Reason = string(process.State), process.Exit
	case !view.Reachable:
		r.State, r.Reason = stateUnreachable, process.Exit
	case view.Report.Stopped != "":
		r.State, r.Reason = stateStopped, view.Report.Stopped
	}
	return r
}

// disagreements describes the evidence that replicas differ.
func disagreements(v Verdict) []string {
	var found []string
	if v.Disagreement != nil {
		found = append(found, v.Disagreement.String())
	}
	for _, r := range v.Replicas {
		if r.State == string(localcluster.ProcessDiverged) {
			found = append(found, fmt.Sprintf("%s detected it itself: %s", r.Name, r.Reason))
		}
	}
	return found
}

// doubts returns the reasons why the run did not demonstrate agreement.
func doubts(v Verdict, e Evidence) []string {
	var d []string
	if e.early != "" {
		d = append(d, e.early)
	}
	if len(v.Replicas) == 1 {
		d = append(d, "a single replica has no other replica to be compared with")
	} else if n := v.Rounds.Unproven(); n > 0 {
		d = append(d, fmt.Sprintf("%s of %s rounds were reported by fewer than two replicas", number(n), number(v.Rounds.Rounds)))
	}
	if v.Rounds.Rounds == 0 {
		d = append(d, "no round was run")
	} else if v.Traffic.Acknowledged() == 0 {
		d = append(d, "no message was acknowledged")
	} else if why := check.NothingDone(v.Traffic.Methods); why != "" {
		d = append(d, why)
	} else if why := check.OnlyErrors(v.Traffic.Methods); why != "" && e.generated {
		d = append(d, why)
	}
	lame := false
	for _, r := range v.Replicas {
		switch r.State {
		case stateUnreachable, stateStopped, string(localcluster.ProcessFailed), string(localcluster.ProcessUnusable),
			string(localcluster.ProcessStopped):
			lame = true
			d = append(d, strings.TrimSuffix(fmt.Sprintf("%s: %s (%s)", r.Name, r.State, r.Reason), " ()"))
		}
		if r.Missing > 0 && len(v.Replicas) > 1 && r.Missing != v.Rounds.Unproven() {
			d = append(d, fmt.Sprintf("%s did not report %s", r.Name, display.Count(r.Missing, "round")))
		}
	}
	if !e.Settled && !lame {
		d = append(d, "the replicas were not seen at the same round at the end")
	}
	return d
}

// agreement returns the verdict sentence for a run in which the replicas agreed.
func agreement(v Verdict, underWay uint64) string {
	var b strings.Builder
	everybody := v.Rounds.Witnessed[len(v.Replicas)]
	fmt.Fprintf(&b, "AGREED: %d replicas, %s, ", len(v.Replicas), display.Count(v.Rounds.Rounds, "round"))
	if everybody == v.Rounds.Rounds {
		b.WriteString("the same root on every replica after every round")
	} else {
		fmt.Fprintf(&b, "the same root after every round on all replicas that ran it (%s by all", number(everybody))
		for _, r := range v.Replicas {
			if r.Skipped > 0 {
				fmt.Fprintf(&b, "; %s resumed from a checkpoint past %s", r.Name, number(r.Skipped))
			}
		}
		b.WriteString(")")
	}
	if underWay > 0 {
		fmt.Fprintf(&b, "; %s %s still under way", display.Count(underWay, "later round"),
			plural.Word(underWay, "was", "were"))
	}
	last := slices.MinFunc(v.Replicas, func(a, b ReplicaVerdict) int { return cmp.Compare(a.Round, b.Round) })
	fmt.Fprintf(&b, "; last round %d, root %s.", last.Round, last.Root)
	return b.String()
}
