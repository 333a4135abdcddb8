package sim

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Job is one plan to run in a child process.
type Job struct {
	Plan *plan.Plan
	// Plant names a bug to inject on purpose (see package plant), or is "" for none.
	Plant string
	// Load is the user's workload, or nil for the plan's built-in one; see Options.Load.
	Load *workload.Load
	// History and Faults are the paths of files to write; "" for none.
	History, Faults string
	// Logs, Messages and Canisters are the paths for the replicas' logs, the trace of messages between replicas, and
	// the trace of canister executions. Setting them does not change the run.
	Logs, Messages, Canisters string
	// Rerun and Shrink are the command lines that repeat this run and that shrink its plan. They are recorded in the
	// history, for reports.
	Rerun, Shrink string
	// Order selects a different run of the same plan, with different randomness and a different order of concurrent
	// events.
	Order uint64
	// Turn makes the run branch or stop at a given time. If it stops, States is the directory for the replicas' states;
	// "" for none.
	Turn   Turn
	States string
	// Twice runs the job a second time, to check that it is deterministic. The result is in Outcome.Differs.
	Twice bool
	// Test is set by package clustertest, to run a Go test in place of the workload's clients.
	Test *GoTest
}

// Outcome is the result of a job.
type Outcome struct {
	Job
	Result Result
	// Err is set if the child itself failed to produce a result. The verdict reflects that too.
	Err error
	// Output is what the child printed on standard error, without its middle if it was long. It explains a child that
	// died.
	Output string
	// Took is the real time taken, including the child's startup.
	Took time.Duration
	// Inexact is the reason why the job may not be reproducible, or "".
	Inexact string
	// Differs describes the first difference between the two runs of a job with Twice, or is "".
	Differs string
	// limit is Pool.Limit, and stallTimeout how long a run without a limit may stall. timedOut is set if the run was
	// ended for either reason.
	limit, stallTimeout time.Duration
	timedOut            bool
	// stopIfCold ends the run after its setup if that has missed the module cache. cacheMisses counts the run's misses
	// (prepare.go).
	stopIfCold  bool
	cacheMisses uint64
	// incidents holds the run's unusual events (incidents.go), for the search for the point of no return. It is set
	// only for a failed run and for that search's reruns.
	incidents []history.Event
}

// Pool runs plans in child processes of the same executable. A panic ends only that run, and becomes its result.
type Pool struct {
	// Parallel is how many run at a time; 0 means 1.
	Parallel int
	// Dir is the directory for the replicas' files; "" is the system's temporary folder. A folder in memory is several
	// times faster.
	Dir string
	// Modules is a directory that caches compiled modules across runs. If it is "", each run compiles them again.
	Modules string
	// Limit bounds each run in real time; 0 means that a run may take any time, but may stall only for the LimitOf its
	// plan.
	Limit time.Duration
	// Program is recorded in histories; Log prints the replicas' logs to the children's standard error.
	Program string
	Log     bool

	prepared     preparations
	stallTimeout time.Duration // replaces LimitOf if it is not 0
}

// LimitOf returns the wall-clock time for which a plan's simulation may stall: virtual time stands still and no message
// finishes. A run that stalls for longer is stuck. The time grows with the plan, since the final checks count as a
// stall.
func LimitOf(p *plan.Plan) time.Duration {
	const least, share = 2 * time.Minute, 10
	return least + (p.Time.Run+p.Time.Quiet)/share
}

// TempPool returns a Pool with a temporary folder for the replicas' files and compiled modules, on an in-memory file
// system if there is one with enough room. The caller must call remove. If the process is killed, the next call to
// TempPool removes the folder.
func TempPool() (pool *Pool, remove func() error, err error) {
	const prefix = "lockstep-sim-"
	dir, err := fsutil.MakeTempDir(hostlimit.SharedMemoryDir(), prefix)
	if err != nil {
		dir, err = fsutil.MakeTempDir("", prefix)
	}
	if err != nil {
		return nil, nil, err
	}
	modules := filepath.Join(dir.Path, "modules")
	if err := os.Mkdir(modules, 0o755); err != nil {
		return nil, nil, errors.Join(err, dir.Remove())
	}
	return &Pool{Dir: dir.Path, Modules: modules}, dir.Remove, nil
}

// ErrInterrupted is the Err of a run whose context ended. Such a run is not judged.
var ErrInterrupted = errors.New("the simulation was interrupted")

// Run runs one plan.
func (p *Pool) Run(ctx context.Context, j Job) Outcome {
	if !j.Twice {
		return p.runOnce(ctx, j)
	}
	o, err := p.runTwice(ctx, j)
	if err != nil && o.Err == nil {
		o.Job, o.Err, o.Result.Verdict = j, err, check.Failed(err)
	}
	return o
}

func (p *Pool) runOnce(ctx context.Context, j Job) Outcome {
	began := time.Now()
	o := p.runWarm(ctx, j)
	o.Took = time.Since(began)
	if o.Err != nil && ctx.Err() != nil {
		o.Err, o.Result = ErrInterrupted, Result{Verdict: check.Unfinished(
			fmt.Sprintf("interrupted after %v, and a simulated run is judged when it is over", o.Took.Round(100*time.Millisecond)))}
	}
	if o.Err != nil && o.Result.Verdict.Sentence == "" {
		o.Result.Verdict = check.Failed(o.Err)
	}
	return o
}

// RunAll runs jobs concurrently and calls the callback with every outcome, one call at a time. It stops when the
// callback returns false or ctx ends. Jobs that are still running are then cancelled, and their outcomes are not
// reported.
func (p *Pool) RunAll(ctx context.Context, jobs func(yield func(Job) bool), each func(Outcome) bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	queue := make(chan Job)
	var workers sync.WaitGroup
	var mu sync.Mutex
	stopped := false
	for range max(p.Parallel, 1) {
		workers.Go(func() {
			for j := range queue {
				o := p.Run(ctx, j)
				mu.Lock()
				if !stopped && !errors.Is(o.Err, ErrInterrupted) && !each(o) {
					stopped = true
					cancel()
				}
				mu.Unlock()
			}
		})
	}
	jobs(func(j Job) bool {
		select {
		case queue <- j:
			return true
		case <-ctx.Done():
			return false
		}
	})
	close(queue)
	workers.Wait()
}

func (p *Pool) runChild(ctx context.Context, o *Outcome) (err error) {
	starts := time.Duration(len(o.Plan.Replicas) + len(o.Plan.Faults))
	o.limit, o.stallTimeout = p.Limit, cmp.Or(p.stallTimeout, LimitOf(o.Plan)+starts*o.Load.Start().Allowance())
	jostles := uint8(min(o.Order, 1))
	var stopsIfCold uint8
	if o.stopIfCold {
		stopsIfCold = 1
	}
	d, err := p.newChildDir(o, request{Jostles: jostles, Plan: o.Plan.String(), Plant: o.Plant, Load: o.Load, Log: p.Log,
		Turn: o.Turn.encode(), StopsIfCold: stopsIfCold, Test: newTestRequest(o.Test)})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.remove()) }()
	answer, write, err := os.Pipe()
	if err != nil {
		return err
	}
	defer answer.Close()
	child := d.command(ctx, write)
	output := &headTailBuffer{limit: 64 << 10}
	child.Stderr = output
	if o.Test != nil {
		o.Test.Output = nil
		o.Test.Exit = nil
		if err := d.commandTest(child, o.Test); err != nil {
			return errors.Join(err, write.Close())
		}
	}
	runtime.LockOSThread() // see childProcAttr
	defer runtime.UnlockOSThread()
	began := time.Now()
	wait, err := o.start(child, d.heartbeats())
	if closeErr := write.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return fmt.Errorf("start simulation: %w", err)
	}
	var r reply
	decodeErr := json.NewDecoder(answer).Decode(&r)
	waitErr := wait()
	o.Output = withoutFeatureWarnings(output.String())
	if decodeErr == nil {
		o.Result, o.cacheMisses = r.Result, r.CacheMisses
		wording.Import(&o.Result.Verdict, r.Wordings)
		o.Result.Real = time.Since(began) // the child's clock may be simulated
		if o.Test != nil {
			o.Test.Output = r.TestOutput
			o.Test.Exit = waitErr
		}
		if r.Error != "" {
			return wording.Error(wording.Of(&o.Result.Verdict, r.Error))
		}
		failedLate := o.Test == nil && waitErr != nil && !o.timedOut // as after a data race
		if failedLate && r.Result.Verdict.Judgement != verdict.Violation {
			o.Result = Result{}
			return fmt.Errorf("simulation failed after its answer: %w: %s", waitErr, lastLine(o.Output))
		}
		err = o.copyStates(d.dir)
	} else {
		err = o.handleExit(waitErr)
	}
	if err == nil && (o.Turn.skipExplain || o.Result.Verdict.Judgement == verdict.Violation) {
		o.incidents, err = readIncidents(filepath.Join(d.dir, incidentsName))
	}
	return err
}

// handleExit handles a child that exited without a result. It sets the verdict if the child panicked, or timed out in
// expensive methods. Otherwise it returns an error.
func (o *Outcome) handleExit(err error) error {
	what, ok := panicText(o.Output)
	switch {
	case ok:
		seen := o.partialVerdict()
		v := &check.Violation{Checker: "no-panic", Sentence: "a replica panicked: " + what, At: seen.Totals.Duration}
		o.Result.Verdict = check.Verdict{Judgement: verdict.Violation, Sentence: "VIOLATION: " + v.String() + ".",
			Leading:  v.Checker,
			Findings: []check.Finding{{Checker: v.Checker, State: check.Broken, Of: "starts of nodes", Outside: true, Reason: v.Sentence, Violation: v}},
			Totals:   seen.Totals, Faults: seen.Faults, Marks: seen.Marks}
		return nil
	case o.timedOut:
		ended := fmt.Sprintf("the simulation was ended after %v of real time", cmp.Or(o.limit, o.stallTimeout))
		if o.limit == 0 {
			ended += " in which virtual time stood still and no message finished"
		}
		if heavy := parseHeavyMethods(o.Output); len(heavy) > 0 {
			o.Result.Verdict = check.Unfinished(fmt.Sprintf("%s, with slow calls of %s. %s", ended,
				strings.Join(heavy, ", "), heavyAdvice))
			wording.Record(&o.Result.Verdict, wording.Within(o.Result.Verdict.Sentence, wording.Words(heavyAdvice)))
			return nil
		}
		if o.limit > 0 {
			return fmt.Errorf("%s, the limit for a plan of %v: give the plan less time, or raise the limit", ended,
				o.Plan.Time.Run)
		}
		return wording.Errorf("%s: its output shows where it was stuck. If that is in a canister: %s", ended,
			wording.Words(heavyAdvice))
	}
	return fmt.Errorf("simulation ended without an answer: %w: %s", err, lastLine(o.Output))
}

// partialVerdict runs the checkers on the partial history of a child process that died. It returns the zero Verdict if
// there is no readable history. The caller may use the totals and counts of the result, but not its findings, since the
// run never finished.
func (o *Outcome) partialVerdict() check.Verdict {
	if o.History == "" {
		return check.Verdict{}
	}
	f, err := os.Open(o.History)
	if err != nil {
		return check.Verdict{} // it died before it recorded anything
	}
	defer f.Close()
	s := history.NewScanner(f, o.History, 0)
	if s.Err() != nil {
		return check.Verdict{}
	}
	suite := check.New(check.Config{Header: s.Header(), Without: []string{"replay-equivalence", "second-opinion"}})
	for s.Next() {
		suite.Observe(s.Event())
	}
	return suite.Finish(context.Background())
}

// panicText extracts the panic message from a Go program's output.
func panicText(output string) (string, bool) {
	for line := range strings.Lines(output) {
		if text, ok := strings.CutPrefix(strings.TrimSpace(line), "panic: "); ok {
			return text, true
		}
		if text, ok := strings.CutPrefix(strings.TrimSpace(line), "fatal error: "); ok {
			return text, true
		}
	}
	return "", false
}

func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return lines[len(lines)-1]
}

// headTailBuffer is a writer that keeps only the beginning and the end of its input.
type headTailBuffer struct {
	limit      int
	head, tail []byte
}

func (t *headTailBuffer) Write(p []byte) (int, error) {
	n := len(p)
	if room := t.limit - len(t.head); room > 0 {
		k := min(room, len(p))
		t.head, p = append(t.head, p[:k]...), p[k:]
	}
	t.tail = append(t.tail, p...)
	if over := len(t.tail) - t.limit; over > 0 {
		t.tail = append(t.tail[:0], t.tail[over:]...)
	}
	return n, nil
}

func (t *headTailBuffer) String() string { return string(t.head) + string(t.tail) }
