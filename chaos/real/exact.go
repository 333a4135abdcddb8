package real

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/exact"
	"github.com/lockstep-raft/lockstep/chaos/internal/exactrun"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/powerloss"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// Tracer runs plans like Run, but under package exact: the same plan and scheduling seed (ExactOptions.Order) give the
// same history. It starts this program as a driver, which calls Run. The driver and its replicas share one scheduler
// and one virtual clock. A Tracer is safe for concurrent use.
type Tracer struct {
	args     []string
	modules  *fsutil.TempDir
	compiled sync.Map        // a *sync.Once for each folder in modules
	model    powerloss.Model // a template: each run uses a copy
}

// ExactOptions configures a run of a Tracer. Of Options, Program is ignored: replicas run this program. Command and
// AllowOutcalls must be empty.
type ExactOptions struct {
	Options
	// Order is the scheduling seed. Different values run the same plan with different thread interleavings.
	Order uint64
	// Twice repeats the run, and compares the two. If they differ, the result and the report are those of the run with
	// the worse verdict, and the other report is in the subdirectory OtherRunFolder.
	Twice bool
}

// ExactResult is the outcome of a run of a Tracer. Its durations are virtual.
type ExactResult struct {
	Result
	// Inexact is the reason why another run may differ, or "".
	Inexact string
	// Twice reports whether a second run was compared with this one, and Differs describes their first difference.
	Twice   bool
	Differs string
}

// Traceable returns the reason why this system does not allow exact runs of real processes, or nil. It starts this
// program with args (argv[0] first), which must make it call Drive.
func Traceable(args []string) error {
	cmd := driver(args)
	var model powerloss.Model
	defer model.Close()
	r, err := exact.Start(cmd, exact.Options{Sealed: true, Observer: &model})
	if err != nil {
		return err
	}
	if err := r.Wait(); err != nil {
		return fmt.Errorf("run this program exactly: %w", err)
	}
	if doubts := r.Doubts(); len(doubts) > 0 {
		return errors.New(strings.Join(doubts, "; "))
	}
	return nil
}

// NewTracer returns a Tracer. args are as for Traceable. The caller must call Close.
func NewTracer(args []string) (*Tracer, error) {
	modules, err := fsutil.MakeTempDir("", "lockstep-modules-")
	return &Tracer{args: args, modules: modules}, err
}

// Close removes the compiled modules.
func (t *Tracer) Close() error { return t.modules.Remove() }

// driver returns the command that starts the driver process of an exact run. Nothing in it depends on the user or on
// the program's location, since even the length of a string affects the timing of garbage collection.
func driver(args []string) *exec.Cmd {
	return &exec.Cmd{Path: ownProgram, Args: args, SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
		Env: []string{"GOMAXPROCS=1", "TMPDIR=" + ownFolder, "HOME=" + ownFolder, "PWD=" + ownFolder}}
}

// Run runs a plan and judges it, with the contract of the function Run.
func (t *Tracer) Run(ctx context.Context, p *plan.Plan, o ExactOptions) (ExactResult, error) {
	if o.Command != nil || len(o.AllowOutcalls) > 0 {
		return ExactResult{}, errors.New("an exact run can have neither a command nor outcalls to a network")
	}
	result, err := t.runOnce(ctx, p, o)
	if err != nil || !o.Twice || result.Interrupted {
		return result, err
	}
	return t.repeat(ctx, p, o, result)
}

func (t *Tracer) runOnce(ctx context.Context, p *plan.Plan, o ExactOptions) (result ExactResult, err error) {
	if name := report.Occupied(o.Dir); name != "" {
		return result, fmt.Errorf("%s holds the report of a run already (%s)", o.Dir, name)
	}
	w, err := t.newWorkFolder(ctx, p, o.Options)
	if err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, w.remove()) }()
	var output bytes.Buffer
	cmd := driver(t.args)
	progress := &progressLines{onProgress: o.Progressed, stallTimeout: stallTimeout(p, o.Options)}
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = w.Path, w.request, progress, &output
	model := t.model
	defer model.Close()
	r, err := exact.Start(cmd, exact.Options{Seed: exactrun.Seed(p.Seed, o.Order), Sealed: true, Observer: &model})
	if err != nil {
		return result, err
	}
	signalled, err := supervise(ctx, r, cmd.Process, o.Interrupt, progress)
	doubts := r.Doubts()
	if signalled {
		doubts = append(doubts, "it was interrupted")
	}
	result.Inexact = strings.Join(doubts, "; ")
	if err != nil && (ctx.Err() != nil || signalled) { // it was killed, or had no handler yet
		result.Result, err = w.abortedResult(p, o.Options)
		return result, err
	}
	if err != nil {
		return result, errors.Join(fmt.Errorf("the driver of the exact run: %w\n%s", err, &output),
			w.publish(p, o.Options, nil))
	}
	result.Result, err = w.readResult(p, o.Options)
	return result, err
}

// stallTimeout returns the real time without a progress report after which a run is taken to hang. Virtual time stands
// still while a thread computes, so the run's own timeouts cannot end a thread that spins. The time grows with the
// plan, since the run's start and its final checks report no progress.
func stallTimeout(p *plan.Plan, o Options) time.Duration {
	const start, slowdown = 15 * time.Minute, 200
	return start + slowdown*(p.Time.Run+p.Time.Quiet+o.Load.Start().Allowance())
}

// supervise waits for the driver process to exit. It forwards an interrupt, and kills the driver when ctx ends or its
// progress stalls. signalled reports whether an interrupt was forwarded or ctx has ended.
func supervise(ctx context.Context, r *exact.Run, driver *os.Process, interrupt <-chan struct{},
	progress *progressLines) (signalled bool, err error) {
	overdue := fmt.Errorf("it made no progress for %v of real time", progress.stallTimeout)
	limited, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { progress.awaitStall(limited); cancel(overdue) }()
	defer context.AfterFunc(limited, func() { _ = driver.Kill() })() // it may have exited
	var sent atomic.Bool
	go func() { // ends with limited
		select {
		case <-interrupt:
			sent.Store(true)
			_ = driver.Signal(os.Interrupt) // it may have exited
		case <-limited.Done():
		}
	}()
	if err = r.Wait(); err != nil && context.Cause(limited) == overdue {
		err = overdue
	}
	return sent.Load() || ctx.Err() != nil, err
}

// progressLines is an io.Writer for the driver's output, which has one JSON-encoded Progress per line. It passes each
// to onProgress.
type progressLines struct {
	onProgress   func(Progress) // may be nil
	stallTimeout time.Duration
	pending      []byte
	lines        atomic.Uint64
}

// awaitStall returns when a whole period of stallTimeout has passed without a line, or when ctx ends.
func (l *progressLines) awaitStall(ctx context.Context) {
	for {
		before := l.lines.Load()
		if !ctxwait.Sleep(ctx, l.stallTimeout) {
			return
		}
		if l.lines.Load() == before {
			return
		}
	}
}

// Write implements io.Writer.
func (l *progressLines) Write(data []byte) (int, error) {
	l.pending = append(l.pending, data...)
	for {
		line, rest, whole := bytes.Cut(l.pending, []byte{'\n'})
		if !whole {
			return len(data), nil
		}
		l.lines.Add(1)
		var p Progress
		if l.pending = rest; l.onProgress != nil && json.Unmarshal(line, &p) == nil {
			l.onProgress(p)
		}
	}
}
