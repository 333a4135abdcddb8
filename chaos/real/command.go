package real

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/child"
	"github.com/lockstep-raft/lockstep/chaos/internal/commandcalls"
	"github.com/lockstep-raft/lockstep/chaos/internal/leaderproxy"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node"
)

// Command is a user's program, such as a test suite, that uses the cluster while faults are injected. The plan repeats
// until the command exits, and the checker named "command" judges its exit.
type Command struct {
	// Args are the program and its arguments. Required. Title is how reports show them.
	Args  []string
	Title string
	// Listen is the host:port that the command gets in LOCKSTEP_URL and LOCKSTEP_NODES; "" is a free port on loopback.
	Listen string
	// Direct gives the command an address for each replica, and no proxy that waits and retries for it. Some replies
	// are lost after their update has run. Listen must be "".
	Direct bool
	// Stdin is the command's standard input, and may be nil. Stdout and Stderr, if not nil, receive a copy of its
	// output, which is also saved in CommandLog.
	Stdin          *os.File
	Stdout, Stderr io.Writer
	// Alone makes the command the only caller of the canisters of Options.Load: the run's own clients then call only
	// the management canister. It is implied if there is no Load.
	Alone bool
	// NoProperties turns off the final check of the properties of the canisters that the command has installed.
	NoProperties bool
	// Started, if not nil, is called with the value of LOCKSTEP_URL just before the command starts.
	Started func(url string)
	// Signal, if not nil, returns the signal to send to the command when Options.Interrupt is closed. The default is
	// SIGTERM.
	Signal func() syscall.Signal
}

// CommandLog is the file in the report's folder that holds a command's output.
const CommandLog = report.LogsFolder + "/command.log"

const (
	// commandGrace is how long a command's processes may take to exit after a signal.
	commandGrace = 5 * time.Second
	// commandRequestTimeout is the replicas' timeout for a command's requests, as in a cluster without faults.
	commandRequestTimeout = 30 * time.Second
)

// commandRun is the state of a run's command.
type commandRun struct {
	*Command
	// addresses are those that the command gets: that of listener, or with Direct those of ports.
	addresses []string
	listener  net.Listener
	ports     []*node.Reservation
	proxy     *leaderproxy.Proxy
	log       *os.File
	group     *child.Group
	began     time.Time
	// spans are the times of the faults that had an effect. run.mu guards them.
	spans []span
	// The fields from here on are set when the command has ended. stopped is the reason why the run stopped the
	// command, or "" if it exited by itself.
	state   *os.ProcessState
	elapsed time.Duration
	traffic leaderproxy.Traffic
	stopped string
}

// listen binds the command's address before any replica starts, so that a port in use is reported at once.
func (r *run) listen() (err error) {
	if r.Command == nil {
		return nil
	}
	c := &commandRun{Command: r.Command}
	r.command = c

	if !c.Direct {
		if c.listener, err = net.Listen("tcp", cmp.Or(c.Listen, "127.0.0.1:0")); err != nil {
			return fmt.Errorf("open the command's address: %w", err)
		}
		c.addresses = []string{c.listener.Addr().String()}
		return nil
	}

	for range r.plan.Replicas {
		port, err := node.Reserve()
		if err != nil {
			return fmt.Errorf("reserve the command's addresses: %w", err)
		}
		c.ports = append(c.ports, port)
		c.addresses = append(c.addresses, port.Addr)
	}
	return nil
}

// url returns the value of LOCKSTEP_URL.
func (c *commandRun) url() string { return "http://" + strings.Join(c.addresses, ",http://") }

// startCommand starts the proxy for the command's requests (package leaderproxy), and then the command.
func (r *run) startCommand() (err error) {
	c := r.command
	if c == nil {
		return nil
	}
	path := filepath.Join(r.Dir, CommandLog)
	if c.log, err = os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644); err != nil {
		return err
	}
	if err := r.startProxy(); err != nil {
		return fmt.Errorf("open the command's addresses: %w", err)
	}

	if c.Started != nil {
		c.Started(c.url())
	}
	c.began = time.Now()
	c.group, err = child.StartGroup(child.GroupConfig{Args: c.Args, Env: c.environment(), Stdin: c.Stdin,
		Stdout: tee{c.log, c.Stdout}, Stderr: tee{c.log, c.Stderr}})
	return err
}

// startProxy starts the command's proxy.
func (r *run) startProxy() (err error) {
	c := r.command
	calls := &commandcalls.Recorder{NewOp: func() uint64 { return r.ops.Add(1) }, Record: r.record}
	if !c.Direct {
		c.proxy = leaderproxy.Serve(c.listener, reachable{r}, calls.Wrap)
		return nil
	}

	direct := leaderproxy.Direct{Fronts: c.addresses, Seed: r.plan.Seed, Note: func(replica int, text string) {
		r.record(history.Event{Kind: history.Note, Node: uint8(replica), Text: commandNote + text})
	}}
	for _, m := range r.members {
		direct.Replicas = append(direct.Replicas, m.http.Addr)
	}
	c.proxy, err = leaderproxy.ServeDirect(direct, calls.Wrap)
	return err
}

// commandNote begins a note that package check shows as evidence if the command fails.
const commandNote = "command: "

// judgesCalls reports whether the checks are to judge the command's calls. A restore waits only for the run's own
// calls, and those of the command could be answered from either side of it.
func (c *Command) judgesCalls(p *plan.Plan) bool {
	return c.Direct && !slices.ContainsFunc(p.Faults, func(f plan.Fault) bool { return f.Kind == plan.Restore })
}

// environment returns this process's environment with the cluster's addresses, and without another cluster's
// credentials.
func (c *commandRun) environment() []string {
	env := slices.DeleteFunc(os.Environ(), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return name == "LOCKSTEP_CA" || name == "LOCKSTEP_TOKEN" || name == "LOCKSTEP_TOKEN_FILE"
	})
	// The last value of a variable counts.
	return append(env, "LOCKSTEP_URL="+c.url(), "LOCKSTEP_NODES="+strings.Join(c.addresses, ","))
}

// tee writes to all its writers that are not nil. It ignores their errors: a full disk or a closed terminal must not
// fail the command.
type tee []io.Writer

func (t tee) Write(p []byte) (int, error) {
	for _, w := range t {
		if w != nil {
			_, _ = w.Write(p)
		}
	}
	return len(p), nil
}

// whileCommandRuns implements schedule for a run with a Command. It repeats the plan's faults until the command exits,
// and stops the command if ctx ends or a violation is found first.
func (r *run) whileCommandRuns(ctx context.Context, faults *sync.WaitGroup) {
	laps, endLaps := context.WithCancel(ctx)
	defer endLaps()
	faults.Go(func() { r.repeat(laps) })
	c, signal := r.command, syscall.SIGTERM
	select {
	case <-c.group.Done():
	case <-r.violated:
		c.stopped = "was stopped at a violation"
	case <-ctx.Done():
		if c.stopped = "was interrupted"; c.Signal != nil {
			signal = c.Signal()
		}
	}
	c.elapsed, c.traffic = time.Since(c.began), c.proxy.Traffic()
	endLaps()
	c.state = c.group.Stop(signal, commandGrace, r.abort)
	c.proxy.Close()
}

// repeat injects the plan's faults repeatedly until ctx ends. A plan assumes a healthy cluster at its start, so each
// repetition waits until all replicas have caught up.
func (r *run) repeat(ctx context.Context) {
	for {
		var lap sync.WaitGroup
		r.onTime(ctx, &lap)
		lap.Wait()
		for _, m := range r.members {
			if err := m.restartIfExited(); err != nil {
				r.record(history.Event{Kind: history.Note, Node: uint8(m.number), Text: err.Error()})
			}
		}
		at := r.tracker.view().newest
		for ctx.Err() == nil && !r.tracker.wait(progressInterval, ctx.Done(), func(v view) bool { return v.minRound > at }) {
			r.caller.openSession(ctx, max(r.tracker.view().leader, 1)) // the clients may have sent all their messages
		}
		if !ctxwait.Sleep(ctx, r.plan.Time.Window) || ctx.Err() != nil {
			return
		}
		r.cycleStart = time.Now()
	}
}

// close releases the command's resources. It is called after the run, even if the command never started.
func (c *commandRun) close() {
	if c == nil {
		return
	}
	if c.proxy != nil {
		c.proxy.Close()
	}
	if c.listener != nil {
		c.listener.Close()
	}
	for _, port := range c.ports {
		_ = port.Close() // nothing was written to it
	}
	if c.log != nil {
		c.log.Close()
	}
}

// reachable tells the command's proxy which replicas can answer requests. It implements leaderproxy.Cluster.
type reachable struct{ *run }

func (r reachable) Leader() string { return r.address(r.tracker.view(), 0) }

func (r reachable) Any() string {
	v := r.tracker.view()
	for _, m := range r.members {
		if address := r.address(v, m.number); address != "" {
			return address
		}
	}
	return ""
}

// address returns the client address of the replica with the given number, or of the leader if number is 0. It returns
// "" if there is no leader, or if the replica is down, suspended or stopping.
func (r reachable) address(v view, number int) string {
	if number = cmp.Or(number, v.leader); number == 0 {
		return ""
	}
	if m := r.members[number-1]; v.nodes[number-1].up && !m.suspended.Load() && !m.stopping.Load() {
		return m.http.Addr
	}
	return ""
}
