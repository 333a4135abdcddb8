package drill

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/child"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
)

// archive is the index of the replica that never compacts its log. A drill ends by replaying that log to verify the
// roots.
const archive = 0

// checkpointEvery is the number of rounds between two checkpoints of a replica. trailingLogs is the number of log
// entries that it keeps when it compacts its log after a checkpoint.
const (
	checkpointEvery = 16
	trailingLogs    = 4
)

// Each step times out after baseTimeout. With a stored state, compilePerByte is added for each byte of its modules.
const (
	baseTimeout    = 60 * time.Second
	compilePerByte = 60 * time.Microsecond
)

// harness runs the cluster of one drill: it starts and stops the replica processes, sends them messages and compares
// their roots.
type harness struct {
	cfg       Config
	ctx       context.Context
	folder    *localcluster.Folder
	processes []*child.Process // nil: not running
	client    *node.Client
	// timeout bounds each step.
	timeout time.Duration
	// defaults makes replicas take checkpoints as in production, instead of every few rounds.
	defaults bool
	// kv and memory are the names of the two built-in canisters that the drill installs. calls generates the messages
	// to the user's canisters.
	kv, memory string
	calls      *calls
	app        application
	// generateMu guards random.
	generateMu sync.Mutex
	random     *rand.Rand
	// wrap maps a replica's index to a wrapper command, such as unshare, that is prepended to its command line.
	wrap map[int][]string
	// roots holds the roots that the replicas have reported. origin is the state at which the archive replica's log
	// starts: a checkpoint's path, or replay.FromEmpty.
	roots  *check.RootTable[struct{}]
	origin string
	// exports counts the calls of export. It gives each exported checkpoint its own directory.
	exports int
	// repair is the repair that is under way, or nil.
	repair *repair
	// idle is set if the drill ended because the user's program did nothing. Its folder is then no evidence.
	idle   bool
	result Result
}

func newRoots() *check.RootTable[struct{}] {
	return check.NewRootTable(check.RootTableConfig[struct{}]{Replicas: history.MaxReplicas})
}

// openHarness creates the folder of a drill, without any replicas.
func openHarness(ctx context.Context, name string, c Config) (*harness, error) {
	folder, err := localcluster.OpenFolder("")
	if err != nil {
		return nil, err
	}
	r := &harness{cfg: c, ctx: ctx, folder: folder, random: rand.New(rand.NewPCG(c.Seed, 7)), wrap: map[int][]string{},
		roots: newRoots(), origin: replay.FromEmpty, result: Result{Name: name}, kv: "kv", memory: "memory"}
	return r, r.useLoad(c.Load)
}

// useLoad sets the user's messages, and a timeout that allows for the user's state and modules.
func (r *harness) useLoad(load *workload.Load) (err error) {
	r.cfg.Load, r.timeout = load, baseTimeout+load.Start().Allowance()
	r.calls, err = newCalls(load, r.cfg.Seed)
	if load != nil {
		r.app.watch(r.calls.modules)
	}
	for _, m := range r.calls.modules {
		r.timeout += time.Duration(len(m.Wasm)) * compilePerByte
	}
	return err
}

// populate creates the folders of a drill's replicas. It starts nothing.
func (r *harness) populate(d Drill) error {
	if r.cfg.Data != "" && r.cfg.Load == nil {
		if err := r.openData(); err != nil {
			return err
		}
	}
	if r.cfg.Load.Start() != nil && len(r.cfg.Load.Modules) == 0 {
		return undecided("%s; without --data, a drill uses built-in ones", noCanisters)
	}
	if err := r.found(newNames(max(d.nodes, r.cfg.Nodes, 3))); err != nil {
		return err
	}
	if s := r.cfg.Load.Start(); s != nil {
		return r.importState(s)
	}
	return nil
}

func newNames(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("n%d", i+1))
	}
	return names
}

// found writes the manifest of a new cluster with the given members, a random cluster ID and free ports.
func (r *harness) found(names []string) error {
	m := localcluster.Manifest{Format: 1, ClusterID: fmt.Sprintf("drill-%08x", r.random.Uint32())}
	for _, name := range names {
		m.Nodes = append(m.Nodes, localcluster.Member{ID: name})
	}
	if err := localcluster.SetManifestWithPorts(r.folder, m); err != nil {
		return err
	}
	return r.settle(*r.folder.Manifest)
}

// settle prepares the harness for the cluster that m describes. It creates the folder for logs, resets the list of
// processes, and replaces the client with one for m's members.
func (r *harness) settle(m localcluster.Manifest) error {
	if err := os.MkdirAll(filepath.Join(r.folder.Path, layout.LogsDir), 0o755); err != nil {
		return err
	}
	r.processes = make([]*child.Process, len(m.Nodes))
	var addresses []string
	for _, n := range m.Nodes {
		addresses = append(addresses, n.HTTP)
	}
	if r.client != nil {
		r.client.Close()
	}
	attempt := 5 * time.Second
	if r.cfg.Load != nil {
		attempt = 30 * time.Second // the user's methods may be slow
	}
	var err error
	r.client, err = node.NewClient(node.ClientConfig{Addresses: addresses, Timeout: attempt})
	return err
}

// copyFolder copies a folder's files.
func copyFolder(from, to string) error {
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		return fmt.Errorf("copy %s: %w", from, err)
	}
	return nil
}

func (r *harness) members() []localcluster.Member {
	if r.folder.Manifest == nil {
		return nil
	}
	return r.folder.Manifest.Nodes
}

func (r *harness) dir(i int, elem ...string) string {
	return filepath.Join(append([]string{r.folder.DataPath(r.members()[i].ID)}, elem...)...)
}

func (r *harness) step(format string, args ...any) {
	if r.cfg.Step != nil {
		r.cfg.Step(fmt.Sprintf(format, args...))
	}
}

func (r *harness) progress(text string) {
	if r.cfg.Progress != nil {
		r.cfg.Progress(text)
	}
}

func (r *harness) fact(format string, args ...any) {
	r.result.Facts = append(r.result.Facts, fmt.Sprintf(format, args...))
	r.step(format, args...)
}

// start starts the given replicas, which must not be running.
func (r *harness) start(replicas ...int) error {
	for _, i := range replicas {
		self := r.members()[i]
		trailing := uint64(trailingLogs)
		if i == archive {
			trailing = 1 << 32
		}
		argv := slices.Concat(r.wrap[i], []string{r.cfg.Program}, r.cfg.Args[1:],
			localcluster.NodeFlags(r.folder, self.ID))
		if !r.defaults {
			argv = append(argv, "--checkpoint-every", strconv.Itoa(checkpointEvery),
				"--trailing-logs", strconv.FormatUint(trailing, 10))
		}
		// The drill's own small state is mapped in every short pause, so that the disasters meet mapped pages too.
		if i != archive && !r.defaults && r.cfg.Load == nil && r.cfg.Data == "" {
			argv = append(argv, "--map-state", "on", "--map-quiet", "150ms")
		}
		if r.cfg.ModuleCache != "" {
			argv = append(argv, "--module-cache", r.cfg.ModuleCache)
		}
		p, err := child.Start(child.Config{Program: argv[0], Args: argv, Log: r.folder.LogPath(self.ID),
			Env: []string{metadata.NoPeriodicVariable + "=1"}})
		if err != nil {
			return fmt.Errorf("replica %s: %w", self.ID, err)
		}
		r.processes[i] = p
	}
	return nil
}

func (r *harness) all() []int {
	var out []int
	for i := range r.members() {
		out = append(out, i)
	}
	return out
}

// end records the roots that the replicas report, and then stops them with a signal.
func (r *harness) end(s syscall.Signal, replicas ...int) error {
	for _, i := range replicas {
		if err := r.collect(i); err != nil {
			return err
		}
	}
	var errs []error
	for _, i := range replicas {
		if p := r.processes[i]; p != nil {
			errs = append(errs, p.End(s))
			r.processes[i] = nil
		}
	}
	return errors.Join(errs...)
}

// wait calls the function holds every 10 ms until it returns true. The parameter what describes the condition in the
// error if the wait times out.
func (r *harness) wait(what string, holds func() bool) error {
	return r.waitEvery(10*time.Millisecond, what, holds)
}

func (r *harness) waitEvery(pause time.Duration, what string, holds func() bool) error {
	ctx, cancel := context.WithTimeout(r.ctx, r.timeout)
	defer cancel()
	r.progress("waiting for: " + what)
	tick := time.NewTicker(pause)
	defer tick.Stop()
	for !holds() {
		select {
		case <-ctx.Done():
			return undecided("timed out after %v waiting for: %s", r.timeout, what)
		case <-tick.C:
		}
	}
	return nil
}

// close kills all processes and removes the drill's folder. It keeps the folder as evidence if the drill found a
// violation, or was undecided without being interrupted.
func (r *harness) close() error {
	var errs []error
	for _, p := range r.processes {
		if p != nil {
			errs = append(errs, p.End(syscall.SIGKILL))
		}
	}
	if r.client != nil {
		r.client.Close()
	}
	isUndecided := r.result.Verdict == verdict.Undecided && r.ctx.Err() == nil && !r.idle
	failed := r.result.Verdict == verdict.Violation || isUndecided
	if failed && len(r.members()) > 0 {
		r.result.Folder = r.folder.Path
		errs = append(errs, r.folder.Keep())
	}
	return errors.Join(append(errs, r.folder.Close())...)
}

// prepare starts the cluster and gives it its initial state.
func (r *harness) prepare() error {
	if err := r.start(r.all()...); err != nil {
		return err
	}
	r.step("%d replicas in %s", len(r.members()), r.folder.Path)
	if _, err := r.leader(); err != nil {
		return err
	}
	if err := r.installModules(); err != nil {
		return err
	}
	if err := r.installOwn(); err != nil {
		return err
	}
	if err := r.awaitUpdate(); err != nil {
		return err
	}
	if err := r.fill(); err != nil {
		return err
	}
	if err := r.work(3 * checkpointEvery); err != nil {
		return err
	}
	if err := r.workUntilCheckpoints(2); err != nil {
		return err
	}
	return r.agree()
}
