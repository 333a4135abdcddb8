package drill

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Drill is one rehearsed disaster.
type Drill struct {
	Name string
	// Purpose is a one-sentence description for users.
	Purpose string
	// nodes is the minimum number of replicas that the drill needs; 0 means 3.
	nodes int
	run   func(*harness) error
}

// Drills returns all drills, in the order in which they run.
func Drills() []Drill {
	return []Drill{
		{"restart", "stop one replica, keep the cluster running without it, and restart it", 0, restartOne},
		{"wipe", "lose the whole disk of one replica", 0, func(r *harness) error { return wipe(r, 1) }},
		{"wipe-minority", "lose the disks of two of five replicas at once", 5,
			func(r *harness) error { return wipe(r, 2) }},
		{"corrupt-follower", "flip bytes in the newest checkpoint of a follower", 0,
			func(r *harness) error { return corruptCheckpoint(r, false) }},
		{"corrupt-leader", "flip bytes in the newest checkpoint of the leader", 0,
			func(r *harness) error { return corruptCheckpoint(r, true) }},
		{"corrupt-log", "corrupt the log of a replica: its beginning, its end, its entries", 0, corruptLog},
		{"rewrite-checkpoint", "copy the checkpoint files of the running leader over themselves", 0, rewriteCheckpoint},
		{"kill-checkpoint", "SIGKILL a replica repeatedly while it writes a checkpoint", 0, killInCheckpoint},
		{"kill-merge", "SIGKILL a replica while it merges the files of a checkpoint", 0, killInMerge},
		{"kill-install", "SIGKILL a replica repeatedly while it receives and installs a checkpoint", 0, killInInstall},
		{"kill-sender", "SIGKILL the leader while it sends a checkpoint to one of five replicas", 5, killSender},
		{"disk-full", "fill the disk that holds a replica's checkpoints, then free the space", 0, diskFull},
		{"cluster-loss", "lose every replica; rebuild from one checkpoint, on more replicas and then on one", 0, clusterLoss},
		{"rollback", "roll every replica back to an older checkpoint, and let it replay its log", 0, rollback},
		{"carry", "export a checkpoint, import it into a new cluster, and continue there", 0, carry},
	}
}

// Config configures drills.
type Config struct {
	// Program is the executable that runs a replica. Args are its first arguments, starting with argv[0]; the flags of
	// `cluster node` are appended to them.
	Program string
	Args    []string
	// Nodes is the number of replicas, at least 3; 0 means 3. A drill that needs more uses more.
	Nodes int
	// Data is a backup file, or a replica's or cluster's folder. Each drill starts from a copy of its newest state, and
	// calls all methods of its canisters. If Data is empty, each drill starts from an empty state.
	Data string
	// Load, if not nil, is used instead of Data. It holds the user's modules and the messages for them. If it has a
	// State, each drill starts from a copy of that. Otherwise each drill installs the modules in an empty cluster, and
	// is undecided unless one of their updates succeeds before the disaster.
	Load *workload.Load
	// ModuleCache is a folder of compiled modules that all replicas share; "" gives each its own.
	ModuleCache string
	// SizeMiB is the approximate size of the memory that the drill's own canisters fill, in MiB; 0 means 1.
	SizeMiB int
	// Seed determines the messages and delays.
	Seed uint64
	// Step, if not nil, is called with a description of each step.
	Step func(text string)
	// Progress receives short-lived lines for a progress display, up to a few a second; nil ignores them.
	Progress func(text string)
}

// Result is the outcome of one drill.
type Result struct {
	//lint:ignore U1000 package wording calls its promoted method
	wordings

	Name string `json:"name"`
	// Verdict is Violation if a root differs, an acknowledged message was lost, or a property is false. It is Undecided
	// if the disaster did not happen or the recovery was not observed, and Skipped if the host does not allow the
	// disaster. Otherwise it is Passed or Error.
	Verdict verdict.Verdict `json:"verdict"`
	// Reason explains a verdict other than Passed. Facts lists the notable events that the drill observed.
	Reason string   `json:"reason,omitempty"`
	Facts  []string `json:"facts,omitempty"`
	// Destroyed describes the disaster, and is empty if the drill ended before it. Recovered describes the recovery,
	// and is empty unless the replicas agreed again.
	Destroyed string `json:"destroyed,omitempty"`
	Recovered string `json:"recovered,omitempty"`
	// Repair is how long the recovery took: from the start of the repair, such as a restart or an import, until all
	// replicas were voters with the same root. If the drill recovers several times, it is the longest.
	Repair time.Duration `json:"repair_ns,omitempty"`
	// Recovery is the time from the drill's last step, which may follow most of Repair, until all replicas had handled
	// 20 more messages and had the same root again.
	Recovery time.Duration `json:"recovery_ns"`
	Elapsed  time.Duration `json:"elapsed_ns"`
	Compared Comparison    `json:"compared"`
	// Calls are the outcomes of the messages to the user's canisters.
	Calls []check.CallCount `json:"calls,omitempty"`
	// Properties is the result of checking the properties that the user's canisters declare. It is nil if the drill
	// ran only its own canisters.
	Properties *check.Finding `json:"properties,omitempty"`
	// Folder is the drill's directory, with the replicas' data and logs, if it was kept as evidence. Otherwise it is
	// empty.
	Folder string `json:"folder,omitempty"`
}

// wordings has the parts of a result's reason, facts and notes, from which the commands render them.
type wordings = wording.Book

// end sets a verdict other than Passed.
func (r *Result) end(v verdict.Verdict, reason wording.Text) {
	r.Verdict = v
	r.Reason = wording.Record(r, reason)
}

func (r *Result) warn(warning wording.Text) {
	r.Facts = append(r.Facts, wording.Record(r, wording.Format("WARNING: %s", warning)))
}

// Comparison summarises the root comparisons that a drill's verdict rests on.
type Comparison struct {
	// Replicas is the number of replicas in the final comparison. All of them had Root after Round.
	Replicas int    `json:"replicas"`
	Round    uint64 `json:"round"`
	Root     string `json:"root,omitempty"`
	// Reported is the number of roots that replicas reported during the drill, and Rounds the number of rounds that
	// these cover. All roots of one round were equal.
	Reported uint64 `json:"reported"`
	Rounds   uint64 `json:"rounds"`
	// From describes the state at which the final, fault-free replay of the first replica's log started, and Replayed
	// is the number of rounds that it applied. Known, Attested and Checkpoints count the replayed roots that matched
	// replicas' reports, leaders' attestations and checkpoints respectively.
	From        string `json:"from,omitempty"`
	Replayed    uint64 `json:"replayed"`
	Known       uint64 `json:"known"`
	Attested    uint64 `json:"attested"`
	Checkpoints uint64 `json:"checkpoints"`
}

// String describes the comparison in one sentence.
func (c Comparison) String() string {
	replicas := fmt.Sprintf("all %d replicas had the same root after round %d", c.Replicas, c.Round)
	if c.Replicas == 1 {
		replicas = fmt.Sprintf("the only replica reached round %d", c.Round)
	}
	return fmt.Sprintf("%s, and a replay without faults from %s confirmed the roots of %s", replicas, c.From,
		plural.Of(c.Known, "round"))
}

// outcomeError is an error that ends a drill with a specific verdict. Any other error gives the verdict Error.
type outcomeError struct {
	verdict verdict.Verdict
	reason  wording.Text
}

func (e *outcomeError) Error() string { return e.reason.String() }

func violation(format string, args ...any) error {
	return &outcomeError{verdict.Violation, wording.Format(format, args...)}
}

func undecided(format string, args ...any) error {
	return &outcomeError{verdict.Undecided, wording.Format(format, args...)}
}

func skipped(format string, args ...any) error {
	return &outcomeError{verdict.Skipped, wording.Format(format, args...)}
}

// Run runs one drill. It removes the drill's directory unless that holds evidence, in which case Result.Folder names
// it.
func Run(ctx context.Context, d Drill, c Config) Result {
	began := time.Now()
	r, err := openHarness(ctx, d.Name, c)
	if err == nil {
		err = r.populate(d)
	}
	if err == nil {
		err = r.rehearse(d)
	}
	result := r.conclude(ctx, d.Name, err)
	switch replied, sent := result.Replied(); {
	case result.Verdict != verdict.Passed:
	case sent > 0 && replied == 0:
		result.end(verdict.Undecided, wording.Words("the replicas agree, but no message to your canisters got a reply"))
	case sent == 0 && r.cfg.Load != nil:
		result.warn(wording.Words(noReply))
	default:
		if counts := r.calls.successes(); counts != "" {
			result.Facts = append(result.Facts, counts)
		}
		for _, warning := range r.calls.warnings() {
			result.warn(warning)
		}
	}
	result.Elapsed = time.Since(began)
	return result
}

// noCanisters is the reason why a drill on an empty stored state is undecided. Such a state is often the backup of the
// wrong cluster, or of one that has lost its data.
const noCanisters = "the stored state has no canisters, so there is nothing to check"

// noReply is the warning of a drill that has checked a stored state without running it.
const noReply = "no message to your canisters got a reply: their stored state was checked, but not that they work"

// conclude closes the harness, which may be nil, and returns the result of a drill that ended with err.
func (r *harness) conclude(ctx context.Context, name string, err error) Result {
	result := &Result{Name: name}
	if r != nil {
		result = &r.result
		result.Calls = r.calls.list()
	}
	result.Verdict = verdict.Passed
	var outcome *outcomeError
	switch {
	case err == nil:
	case ctx.Err() != nil:
		result.Verdict, result.Reason = verdict.Undecided, "interrupted"
	case errors.As(err, &outcome):
		result.end(outcome.verdict, outcome.reason)
	default:
		result.end(verdict.Error, wording.OfError(err))
	}
	if r != nil {
		r.app.conclude(ctx, result)
		if err := r.close(); err != nil && result.Verdict == verdict.Passed {
			result.end(verdict.Error, wording.OfError(err))
		}
	}
	return *result
}

// rehearse runs a drill from the first message to the final replay.
func (r *harness) rehearse(d Drill) error {
	if err := r.prepare(); err != nil {
		return err
	}
	if r.app.anyFalse() {
		r.fact("a property was false before the disaster began")
	}
	if err := d.run(r); err != nil {
		return err
	}
	disaster := time.Now()
	if err := r.work(20); err != nil {
		return err
	}
	if err := r.agree(); err != nil {
		return err
	}
	r.result.Recovery = time.Since(disaster)
	if err := r.judgeProperties(); err != nil {
		return err
	}
	return r.verifyRoots()
}

// IsViolation reports whether err means that a root differed or that corruption went undetected.
func IsViolation(err error) bool {
	var o *outcomeError
	return errors.As(err, &o) && o.verdict == verdict.Violation
}
