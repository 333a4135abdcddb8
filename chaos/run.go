package chaos

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/testdata"
)

// RunConfig configures Run.
type RunConfig struct {
	Cluster localcluster.ClusterConfig
	// Modules are installed before the clients start, except those that a resumed cluster already has.
	Modules []workload.Module
	// Needed names canisters that the messages call but Modules may lack. If the cluster has no such canister, the
	// built-in canister of that name is installed.
	Needed []string
	// Arguments, if not nil, sets the install arguments of modules, given the principals that all canisters will have.
	Arguments func(modules []workload.Module, principals map[string]string) error
	// Installed, if not nil, is called with the cluster's canisters before Ready.
	Installed func([]Canister)
	// NoProperties turns the check of the canisters' properties off.
	NoProperties bool
	// Messages returns a client's messages. Clients is the number of clients, at least 1.
	Messages func(client int) workload.Messages
	Clients  int
	// Generated reports that the user has not named the calls of Messages. The run is then undecided if they all return
	// errors.
	Generated bool
	// Drawn is as in workload.Load.
	Drawn []string
	// Duration is how long the clients run; 0 means until Rounds or Stop.
	Duration time.Duration
	// Rounds ends the run after this many rounds, but not before the first client call has ended; 0 means no limit. If
	// Rounds is set and Duration is not, half a minute without a round ends the run as undecided.
	Rounds uint64
	// Stop, when closed, ends the run early. The run still gets a verdict.
	Stop <-chan struct{}
	// Started is called when the processes are running, and Ready when the clients are about to start. Progressed is
	// called at intervals of Every (0 means 1 s) while the clients run, and once after they end. Settling is called if
	// the replicas then take over a second to reach the same round. All run on Run's goroutine and may be nil.
	Started    func(*localcluster.Cluster)
	Ready      func(Equipment)
	Progressed func(Progress)
	Settling   func()
	// Judging is called at intervals of Every, on Run's goroutine, while the run checks its history or writes its
	// report. It gets the name of that step and its time so far. It may be nil.
	Judging func(step string, elapsed time.Duration)
	// Stopped, if not nil, is called with the verdict when the replicas have stopped, before their folder is removed.
	Stopped func(*localcluster.Cluster, *Verdict)
	Every   time.Duration
	Log     *slog.Logger
	// Report is the directory to write a report of the run to (see package report), or "" for none. It must not already
	// hold a report. Seed and Version are recorded in the report.
	Report, Version string
	Seed            uint64
}

// Timeouts and retries for starting and stopping a run.
const (
	readyWithin  = 60 * time.Second
	settleWithin = 30 * time.Second
	stopWithin   = 10 * time.Second
	startTries   = 3
	// checkpointWithin is how long to wait for checkpoints at the end. Abandoning one is safe: the log has its data.
	checkpointWithin = 10 * time.Second
)

// Run starts a cluster, runs clients against it while comparing roots, and stops everything. It returns a verdict, good
// or bad, if the run took place, and an error if it could not. If ctx ends, Run kills everything and returns ctx's
// error. It removes the cluster's directory, unless ClusterConfig.Dir or ClusterConfig.Keep is set or the directory
// holds evidence of a disagreement or of a replica's exit.
func Run(ctx context.Context, c RunConfig) (*Verdict, error) {
	r := &run{RunConfig: c, ctx: ctx, timeout: settleWithin}
	if r.Every == 0 {
		r.Every = time.Second
	}
	verdict, err := r.run()
	return verdict, errors.Join(err, r.close(verdict))
}

// run holds the state of one call to Run.
type run struct {
	RunConfig
	ctx       context.Context
	cluster   *localcluster.Cluster
	remote    *remote
	observer  *Observer
	driver    *Driver
	record    *record
	audits    []MemoryAudit
	installed []Canister
	began     time.Time // when the clients started
	before    reading
	agreed    fsm.Attestation // as in the last Progress
	// timeout limits the wait for a new round, and for the replicas to settle.
	timeout time.Duration
	// grown records the time at which the number of rounds last grew, and that number. early is the reason why the run
	// gave up before reaching RunConfig.Rounds, or "".
	grown reading
	early string
}

// reading is a sample of the counters from which Progress computes rates.
type reading struct {
	at     time.Time
	rounds uint64
	acked  uint64
}

// ErrInterrupted is returned for a run that was stopped before its clients started. Such a run has no verdict.
var ErrInterrupted = errors.New("stopped before the clients could start: there is nothing to judge")

func (r *run) run() (*Verdict, error) {
	ctx, cancel := context.WithCancelCause(r.ctx)
	defer cancel(nil)
	started := make(chan struct{})
	watching := make(chan struct{})
	go func() { // a Stop before the clients run cancels the start
		defer close(watching)
		select {
		case <-r.Stop:
			cancel(ErrInterrupted)
		case <-started:
		case <-ctx.Done():
		}
	}()
	err := r.start(ctx)
	close(started)
	<-watching
	if err != nil && ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		return r.judgeFailedStart(err)
	}
	if r.Installed != nil {
		r.Installed(r.installed)
	}
	if r.Ready != nil {
		r.Ready(r.remote.equipment(ctx))
	}
	r.record.add(history.Event{Kind: history.Healed, Text: "there are no faults"})
	elapsed, err := r.driveAndWatch()
	if err != nil {
		return nil, err
	}
	goal := max(r.observer.Newest(), fsm.RoundNumber(r.record.newestRound()))
	settled := r.settle(goal)
	if settled {
		r.awaitCheckpoints()
	}
	if r.audits, err = r.auditMemory(settled); err != nil {
		return nil, err
	}
	if _, missing := auditFindings(r.audits); len(missing) > 0 && r.early == "" {
		r.early = r.record.busy.Now()
	}
	if err := r.ctx.Err(); err != nil {
		return nil, context.Cause(r.ctx)
	}
	return r.judge(elapsed, settled, goal)
}

// drive runs the clients until the run is over, and returns how long they ran.
func (r *run) drive() time.Duration {
	r.driver = StartDriver(DriverConfig{Clients: r.Clients, Connect: r.remote.connect, Messages: r.Messages})
	r.began = time.Now()
	r.before = reading{at: r.began, rounds: r.observer.Counts().Rounds}
	r.grown = r.before
	var timeout <-chan time.Time
	if r.Duration > 0 {
		timer := time.NewTimer(r.Duration)
		defer timer.Stop()
		timeout = timer.C
	}
	progress := time.NewTicker(r.Every)
	defer progress.Stop()
	check := time.NewTicker(20 * time.Millisecond)
	defer check.Stop()
	for over := false; !over; {
		select {
		case <-r.ctx.Done():
			over = true
		case <-r.Stop:
			over = true
		case <-timeout:
			over = true
		case <-r.observer.Disagreed():
			over = true
		case <-r.record.violated:
			over = true
		case <-progress.C:
			r.progress()
		case <-check.C:
			over = r.Rounds > 0 && r.roundsOver() || r.lost()
		}
	}
	ctx, release := r.record.busy.UntilInterrupted(r.ctx, r.Stop)
	defer release()
	r.driver.Stop(ctx)
	elapsed := time.Since(r.began)
	r.progress()
	return elapsed
}

// roundsOver reports whether the run has reached its Rounds, or has timed out waiting for the next one.
func (r *run) roundsOver() bool {
	rounds := r.observer.Counts().Rounds
	if rounds > r.grown.rounds || r.record.busy.Now() != "" {
		r.grown = reading{at: time.Now(), rounds: rounds}
	}
	if rounds < r.Rounds && r.Duration == 0 && time.Since(r.grown.at) > r.timeout {
		r.early = fmt.Sprintf("after %s of %s rounds, no round followed for %v (queries and refused messages create "+
			"none)", number(rounds), number(r.Rounds), r.timeout)
	}
	return rounds >= r.Rounds && r.called() || r.early != ""
}

// called reports whether at least one client call has ended. Installing canisters and opening sessions also create
// rounds, so without this check a run with a small RunConfig.Rounds could end before any call.
func (r *run) called() bool {
	t := r.driver.Traffic()
	return t.Acknowledged()+t.Refused+t.Unknown > 0
}

// lost reports whether a replica has exited for good or its state machine has stopped.
func (r *run) lost() bool {
	for i, v := range r.observer.Views() {
		if r.cluster.Process(i).Final() || v.Report.Stopped != "" {
			return true
		}
	}
	return false
}

// progress computes the run's current Progress and passes it to the callback RunConfig.Progressed, if there is one.
func (r *run) progress() {
	now, acked := time.Now(), r.driver.Traffic().Acknowledged()
	counts := r.observer.Counts()
	r.agreed = r.observer.newestAgreed(r.agreed)
	p := progressOf(r.observer.Views(), r.processes())
	p.agreed = r.agreed
	seconds := now.Sub(r.before.at).Seconds()
	p.Elapsed, p.Compared, p.Latency = now.Sub(r.began), counts.Compared(), r.driver.Recent()
	if seconds > 0 {
		p.RoundsPerSecond = float64(counts.Rounds-r.before.rounds) / seconds
		p.MessagesPerSecond = float64(acked-r.before.acked) / seconds
	}
	r.before = reading{at: now, rounds: counts.Rounds, acked: acked}
	if r.Progressed != nil {
		r.Progressed(p)
	}
}

func (r *run) processes() []localcluster.ProcessStatus {
	var all []localcluster.ProcessStatus
	for i := range r.cluster.Members() {
		all = append(all, r.cluster.Process(i))
	}
	return all
}

// plan describes the run as a chaos plan with no faults.
func (r *run) plan(replicas int) *plan.Plan {
	p := &plan.Plan{Seed: r.Seed, Replicas: make([]plan.Options, replicas), Workload: plan.Workload{Name: "run", Seed: r.Seed, Clients: r.Clients}}
	if p.Time.Run = r.Duration; p.Time.Run == 0 {
		p.Time.Run = plan.MaxTime
	}
	p.Time.Quiet = p.LeastQuiet()
	return p
}

// canisters returns the names of the canisters that the run uses.
func (r *run) canisters() []string {
	names := slices.Clone(r.Needed)
	for _, m := range r.Modules {
		if !slices.Contains(names, m.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}

// hasOwnCanister reports whether any of the run's canisters is not a built-in one.
func (r *run) hasOwnCanister() bool {
	isGo := func(m workload.Module) bool { return m.IsGoPackage() }
	return slices.ContainsFunc(r.Modules, isGo) || slices.ContainsFunc(r.canisters(), func(name string) bool {
		_, _, err := testdata.Canister(name)
		return err != nil
	})
}

// close stops everything that is still running. verdict may be nil.
func (r *run) close(verdict *Verdict) error {
	if r.driver != nil {
		r.driver.Stop(r.ctx)
	}
	if r.observer != nil {
		r.observer.Stop()
	}
	if r.remote != nil {
		r.remote.close()
	}
	if r.cluster == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.ctx, stopWithin)
	defer cancel()
	err := r.cluster.Stop(ctx)
	if r.Stopped != nil && verdict != nil {
		r.Stopped(r.cluster, verdict)
	}
	return errors.Join(err, r.cluster.Close())
}
