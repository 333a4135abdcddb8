package real

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/inspect"
	"github.com/lockstep-raft/lockstep/chaos/internal/proxy"
	"github.com/lockstep-raft/lockstep/chaos/internal/replicahooks"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/propertymonitor"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
)

// Timeouts and intervals that the plan does not set.
const (
	readyTimeout     = 30 * time.Second
	installTimeout   = 3 * time.Minute // large modules compile slowly on a busy machine
	progressInterval = 500 * time.Millisecond
	reportTimeout    = time.Second // for replicas to report what they have applied
)

// run is the state of one call of Run.
type run struct {
	Options
	plan    *plan.Plan
	cluster string
	scratch *fsutil.TempDir // temporary directory for the replicas' data; nil until created
	data    string          // the path of scratch
	report  *report.Run
	suite   *check.Suite
	tracker *tracker
	net     *proxy.Network
	members []*member
	work    *sender.Work
	caller  *caller
	monitor *propertymonitor.Monitor // nil without properties
	remote  *propertymonitor.Remote
	// inspector is nil if the plan has no inspections.
	inspector    *inspect.Inspector
	began        time.Time       // start of the history
	start        time.Time       // start of the plan's schedule
	cycleStart   time.Time       // start of the plan's current repetition
	command      *commandRun     // nil without Options.Command
	abort        <-chan struct{} // closed when the run must stop at once
	readers      sync.WaitGroup
	healed       atomic.Bool
	busy         localcluster.BusyWatch
	violated     chan struct{} // closed at the first violation
	violatedOnce sync.Once
	begun        atomic.Int64
	// effective counts the faults that have ended and had an effect.
	effective atomic.Int64
	// stopTimeout is how long a replica may take to stop before it is killed.
	stopTimeout time.Duration
	// tempCheckpoints counts the checkpoints written while explaining a divergence. It gives each a directory of its
	// own.
	tempCheckpoints atomic.Int64
	// ops numbers the calls, and newestAcked is the newest round in any response.
	ops, newestAcked atomic.Uint64
	// callMu is held for reading during each call. A restore holds it for writing.
	callMu sync.RWMutex
	// dataLossMu is held from the decision that a replica can lose data until the loss is recorded.
	dataLossMu sync.Mutex
	// scheduleDelay is the time in nanoseconds by which restores have delayed the plan's schedule in the current
	// repetition of the plan.
	scheduleDelay atomic.Int64
	backups       backups
	rejoins       rejoins
	// divert, if not nil, receives the events in place of the history. It is set for a Live cluster.
	divert func(history.Event)

	// mu guards the order of the history and the fields below.
	mu           sync.Mutex
	finished     bool // the final event has been recorded
	effectCounts map[uint32]uint64
}

// Run runs a plan and judges it. It returns an error only if the run could not be carried out. Otherwise there is a
// verdict, and a report in Options.Dir. When ctx ends, the run stops at once: its history is incomplete, and checks
// that need the rest are undecided.
func Run(ctx context.Context, p *plan.Plan, o Options) (Result, error) {
	if o.Command != nil {
		return runScheduled(ctx, p, o, (*run).whileCommandRuns)
	}
	return runScheduled(ctx, p, o, (*run).onTime)
}

func runScheduled(ctx context.Context, p *plan.Plan, o Options, inject schedule) (Result, error) {
	if err := errors.Join(p.Validate(), checkSupported(p)); err != nil {
		return Result{}, err
	}
	if o.Command != nil && p.Cluster.TLS {
		return Result{}, errors.New("a command's address has no TLS: remove tls=on from the plan")
	}
	if o.Command != nil && o.Command.Direct && o.Command.Listen != "" {
		return Result{}, errors.New("a direct command has an address for each replica: leave Listen empty")
	}
	r := &run{Options: o, plan: p, cluster: "chaos-" + randomID(), stopTimeout: defaultStopTimeout,
		violated: make(chan struct{}), effectCounts: map[uint32]uint64{}, abort: ctx.Done()}
	result, err := r.execute(ctx, inject)
	return result, errors.Join(err, r.cleanUp())
}

func randomID() string {
	var b [6]byte
	rand.Read(b[:]) // crypto/rand never fails
	return hex.EncodeToString(b[:])
}

func (r *run) execute(ctx context.Context, inject schedule) (Result, error) {
	if err := r.listen(); err != nil {
		return Result{}, err
	}
	if err := r.prepare(); err != nil {
		return Result{}, err
	}
	early, cancel := r.faultContext(ctx)
	defer cancel()
	if err := r.boot(early); err != nil {
		if early.Err() != nil {
			return r.interruptedResult()
		}
		if r.isViolated() {
			return r.violatedResult(ctx)
		}
		return Result{}, r.harnessError(err)
	}
	if err := r.startCommand(); err != nil {
		return Result{}, r.harnessError(err)
	}
	return r.drive(ctx, early, inject)
}

// harnessError writes a partial report after a failure of the harness.
func (r *run) harnessError(err error) error {
	r.endIncomplete("the harness failed: " + err.Error())
	return errors.Join(err, r.report.Finish(check.Failed(err)))
}

// prepare creates the folders, the proxies and the history.
func (r *run) prepare() error {
	var err error
	if r.work, err = r.newWork(); err != nil {
		return err
	}
	budget := r.plan.Budget()
	header := history.Header{Replicas: len(r.plan.Replicas), Seed: r.plan.Seed, Plan: history.DigestOf([]byte(r.plan.String())),
		Layer: "real", Program: r.Version, Canisters: r.Load.Canisters(), MayStall: budget.MayStall, MayLose: budget.MayLose, Excused: budget.Excused,
		Rerun: r.Rerun, Shrink: r.Shrink, Parameters: append(parameters(r.plan), workload.HeaderParameters(r.Load)...),
		GoMethods: workload.HeaderGoMethods(r.Load)}
	if r.Command != nil {
		header.Command = cmp.Or(r.Command.Title, strings.Join(r.Command.Args, " "))
		if r.Command.judgesCalls(r.plan) {
			header.Parameters = append(header.Parameters, history.JudgedCommand)
		}
	}
	r.suite = check.New(check.Config{Header: header, Faults: len(r.plan.Faults), Replays: r.replays()})
	r.tracker = newTracker(len(r.plan.Replicas), budget.Excused)
	observe := func(e *history.Event) {
		if r.suite.Observe(e) != nil {
			r.violatedOnce.Do(func() { close(r.violated) })
		}
	}
	r.report, err = report.Create(r.Dir, r.plan.String(),
		history.RecorderConfig{Header: header, Observe: observe, Judge: sender.NewTrapWatch(r.Load).Judge})
	if err != nil {
		return err
	}
	if err := r.saveInterfaces(); err != nil {
		return err
	}
	r.began = time.Now()
	if r.scratch, err = fsutil.MakeTempDir(r.Scratch, "lockstep-chaos-data-"); err != nil {
		return err
	}
	r.data = r.scratch.Path
	return r.setUpNetwork()
}

// setUpNetwork reserves the replicas' ports, and creates the proxies between the replicas and the clients that call
// them.
func (r *run) setUpNetwork() error {
	var targets, clients []string
	for i := range r.plan.Replicas {
		m, err := newMember(r, i+1)
		r.members = append(r.members, m)
		if err != nil {
			return err
		}
		targets, clients = append(targets, m.raft.Addr), append(clients, m.http.Addr)
	}
	if err := r.prepareOutcalls(); err != nil {
		return err
	}
	config, err := r.credentials()
	if err != nil {
		return err
	}
	config.Addresses = clients
	r.caller = newCaller(config, r.record)
	if r.caller.library, err = r.caller.client(callTimeout); err != nil {
		return err
	}
	if r.remote, err = propertymonitor.Connect(config); err != nil {
		return err
	}
	r.net, err = proxy.New(targets, r.plan.Seed)
	return err
}

// install installs a canister. Compiling may outlast the request timeout, so it retries until the canister exists.
func install(ctx context.Context, client *node.Client, m workload.Module) error {
	for !m.Installed {
		a, err := client.Change(node.WithCaller(ctx, m.Caller), m.Name, m.Installation())
		switch {
		case err == nil && a.Status == fsm.StatusRefused && strings.Contains(a.Text, "there is a canister"):
			return nil // by an earlier request
		case err == nil && a.Status != fsm.StatusReplied:
			return m.NotInstalled(a.Status, a.Text)
		case err == nil:
			return nil
		case node.OutcomeOf(err) != node.OutcomeUnknown || ctx.Err() != nil:
			return wording.Errorf("install canister %s: %w", m.Name, err)
		}
		if !ctxwait.Sleep(ctx, progressInterval) {
			return wording.Errorf("install canister %s: %w", m.Name, err)
		}
	}
	return nil
}

// storedStateTimeout returns the extra time that starting from, or copying, the run's stored state may take; 0 without
// one.
func (r *run) storedStateTimeout() time.Duration {
	if s := r.Load.Start(); s != nil {
		return installTimeout + s.Allowance() // a replica compiles the state's modules before it is up
	}
	return 0
}

// boot starts the replicas and installs the workload's canisters.
func (r *run) boot(ctx context.Context) error {
	ctx, stop := untilClosed(ctx, r.violated)
	defer stop()
	if err := r.importState(ctx); err != nil {
		return err
	}
	for _, m := range r.members {
		if err := m.start(); err != nil {
			return err
		}
	}
	ready := readyTimeout + r.storedStateTimeout()
	if !r.tracker.wait(ready, ctx.Done(), func(v view) bool {
		for _, n := range v.nodes {
			if !n.up {
				return false
			}
		}
		return v.leader != 0
	}) {
		return fmt.Errorf("the replicas did not start, or found no leader, within %v: see %s", ready, filepath.Join(r.Dir, report.LogsFolder))
	}
	client, err := r.caller.client(installTimeout)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, installTimeout)
	defer cancel()
	for _, m := range r.work.Modules {
		if err := install(ctx, client, m); err != nil {
			return err
		}
		if err := sender.SetLimits(ctx, client, m); err != nil {
			return err
		}
	}
	return r.prepareInspections(ctx, client)
}

// drive runs the period of faults and then the quiet period, and returns the result. Canceling the context named early
// only ends the faults; canceling ctx aborts the whole run.
func (r *run) drive(ctx, early context.Context, inject schedule) (Result, error) {
	r.start = time.Now()
	r.cycleStart = r.start
	lying, stopLying := context.WithCancel(ctx)
	defer stopLying()
	if r.Lie {
		go r.injectLie(lying)
	}
	r.monitor = propertymonitor.New(r.work.Modules, r.record)
	clients := startClients(r, r.work, r.caller)
	faulty, cancel := context.WithCancel(early)
	stopReporting := r.reportProgress()
	var faults sync.WaitGroup
	inject(r, faulty, &faults)
	interrupted := early.Err() != nil
	why := fmt.Sprintf("interrupted after %v of %v", time.Since(r.start).Round(100*time.Millisecond), r.plan.Time.Run)
	if r.Command != nil {
		why = "interrupted while the command ran"
	}
	cancel()
	faults.Wait()
	command := r.judgeCommand()
	ending, release := r.busy.UntilInterrupted(ctx, early.Done())
	defer release()
	converged := r.settle(ending, clients)
	r.rejoins.stop()
	result := Result{Elapsed: time.Since(r.start), Converged: converged, Faults: int(r.begun.Load()), Verified: r.tracker.view().verified,
		Interrupted: interrupted, Command: command, Streamed: r.caller.streamed.Load()}
	if converged > 0 && ctx.Err() == nil {
		r.lastPowerLoss()
		r.inspectFolders(ctx)
	}
	switch stillBusy := r.busy.Now(); {
	case ctx.Err() != nil:
		r.endIncomplete(why + ", and the quiet period too")
	case converged == 0 && stillBusy != "":
		r.endIncomplete(stillBusy)
	case interrupted:
		r.end(why)
	default:
		r.end("")
	}
	stopReporting()
	for _, m := range r.members {
		m.close()
	}
	return r.judge(ctx, result)
}

// settle runs the quiet period: all replicas are up, clients continue briefly, and the replicas converge. It returns
// the time that they took, or 0 if they did not converge. It is skipped after a violation, which waiting cannot fix.
func (r *run) settle(ctx context.Context, clients *clients) (converged time.Duration) {
	done := ctx.Done()
	defer func() { // replicas may not yet have reported the rounds that clients saw
		clients.stop()
		r.tracker.wait(reportTimeout, done, func(v view) bool { return v.newest >= r.newestAcked.Load() })
	}()
	select {
	case <-r.violated:
		clients.stop()
		r.tracker.wait(reportTimeout, done, func(v view) bool { return v.equal && v.newest >= r.newestAcked.Load() })
		return 0
	default:
	}
	for _, m := range r.members {
		if err := m.restartIfExited(); err != nil {
			r.record(history.Event{Kind: history.Note, Node: uint8(m.number), Text: err.Error()})
		}
	}
	r.healed.Store(true)
	r.record(history.Event{Kind: history.Healed})
	clients.probe()
	began, at := time.Now(), r.tracker.view().newest
	quiet := r.plan.Time.Quiet
	waiting, cancel := r.busy.WithTimeout(ctx, quiet)
	defer cancel()
	// A removed replica may have to wait for another one, which under load may be too slow to get its vote.
	progress := func(v view) bool { return (v.minRound > at || r.anyAbsent()) && r.newestAcked.Load() > at }
	if !r.tracker.wait(quiet+localcluster.MaxBusyExtension, waiting.Done(), progress) {
		return 0
	}
	stopping := time.Now()
	clients.stop()
	if r.work.Upgrades() { // waiting for a slow upgrade is no part of converging
		began = began.Add(time.Since(stopping))
		waiting, cancel = r.busy.WithTimeout(ctx, max(time.Until(began.Add(quiet)), reportTimeout))
		defer cancel()
	}
	if !r.awaitVoters(ctx, waiting) {
		return 0
	}
	r.audit(ctx, quiet)
	judging := time.Now()
	r.finishInspections(ctx)
	if r.Command != nil && !r.Command.NoProperties {
		r.monitor = r.remote.Discover(ctx, r.monitor, r.Load.Canisters(), r.record)
	}
	r.monitor.Finish(ctx, r.remote)
	began = began.Add(time.Since(judging)) // waiting for the application is no part of converging
	ctx, cancel = r.busy.WithTimeout(ctx, max(time.Until(began.Add(quiet)), reportTimeout))
	defer cancel()
	last := r.lastRound(ctx)
	if last != 0 && r.tracker.wait(quiet+localcluster.MaxBusyExtension, ctx.Done(), func(v view) bool { return v.minRound >= last }) { // canisters may produce rounds forever
		converged = time.Since(began)
	}
	return converged
}

// lastRound forces one more round after all client messages and returns its number, or 0 if ctx ended first.
func (r *run) lastRound(ctx context.Context) uint64 {
	for at := 1; ctx.Err() == nil; at = 1 + at%len(r.members) {
		if _, round := r.caller.openSession(ctx, at); round != 0 {
			return round
		}
		ctxwait.Sleep(ctx, retryDelay)
	}
	return 0
}

// record adds an event to the history, with the current time.
func (r *run) record(e history.Event) {
	if r.divert != nil {
		e.At = time.Since(r.began)
		r.divert(e)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.finished {
		return
	}
	e.At = time.Since(r.began)
	r.report.Recorder().Add(e)
	if e.Command {
		return // the run's progress is that of its own clients
	}
	r.tracker.observe(&e)
	r.busy.Observe(&e)
}

// handleEvent records an event from a replica's process. A note that a fault has had an effect is counted instead.
func (r *run) handleEvent(m *member, e history.Event) {
	if m.observeCorruptPage(&e) {
		return
	}
	if e.Kind != history.Note || e.Text != replicahooks.StruckNote {
		r.record(e)
		return
	}
	r.mu.Lock()
	r.effectCounts[e.Fault]++
	first := r.effectCounts[e.Fault] == 1
	r.mu.Unlock()
	if first {
		r.markFirstEffect(m, int(e.Fault))
	}
}

// reportProgress reports progress to Options.Progressed until stop is called.
func (r *run) reportProgress() (stop func()) {
	if r.Progressed == nil {
		return func() {}
	}
	quit, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(progressInterval)
		defer tick.Stop()
		for {
			select {
			case <-quit:
				return
			case <-tick.C:
				r.Progressed(r.progress())
			}
		}
	}()
	return func() { close(quit); <-ended }
}

func (r *run) progress() Progress {
	v := r.tracker.view()
	p := Progress{Elapsed: time.Since(r.start), Phase: "faults", Round: v.newest, Leader: v.leader, Begun: int(r.begun.Load()), Verified: v.verified}
	if r.healed.Load() {
		p.Phase = "quiet"
	}
	for _, n := range v.nodes {
		if n.up {
			p.Up++
		}
	}
	return p
}
