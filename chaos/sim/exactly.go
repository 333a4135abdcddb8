package sim

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/lockstep-raft/lockstep/chaos/exact"
	"github.com/lockstep-raft/lockstep/chaos/internal/exactrun"
	"github.com/lockstep-raft/lockstep/memstore"
)

// probeArg is the second argument of a child that only tests whether exact runs work.
const probeArg = "probe"

// Exact returns nil if simulations are deterministic on this system, so that the same job always has the same outcome,
// and otherwise the reason why they are not. The first call starts this program under package exact to find out.
var Exact = func() error {
	_, err := probe()
	return err
}

// probe starts a test child under package exact, and returns the optional kernel and CPU features that the child
// lacked.
var probe = sync.OnceValues(func() ([]string, error) {
	r, err := exact.Start(exec.Command(executable(), childArg, probeArg), exact.Options{Light: true})
	if err != nil {
		return nil, err
	}
	if err := r.Wait(); err != nil {
		return nil, fmt.Errorf("run this program exactly: %w", err)
	}
	return r.Lacks(), nil
})

// Lacks lists the optional kernel and CPU features that deterministic runs use but that this system lacks or forbids. A
// job is still reproducible here, but its history may differ from that on a system that has them all.
func Lacks() []string {
	lacks, _ := probe() // Exact reports the error
	lacks = slices.Clone(lacks)
	for _, fact := range memstore.Probe().Facts {
		what, _, refused := strings.Cut(fact, ": no: ")
		if refused && !strings.Contains(what, "perf_event_open") { // no exact run has that
			lacks = append(lacks, what)
		}
	}
	if missing := missingFeatures(); len(missing) > 0 {
		lacks = append(lacks, "instructions of the processor ("+strings.Join(missing, ", ")+")")
	}
	return lacks
}

// executable returns a path to this executable.
func executable() string {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe" // its length does not depend on the executable's location
	}
	path, err := os.Executable()
	if err != nil {
		return os.Args[0]
	}
	return path
}

// command starts this program as a child that runs the simulation.
func (d *childDir) command(ctx context.Context, answer *os.File) *exec.Cmd {
	child := exec.CommandContext(ctx, executable(), childArg)
	child.Dir, child.Stdin = d.dir, d.request
	child.ExtraFiles = append([]*os.File{answer}, d.files...)
	child.SysProcAttr = childProcAttr()
	return child
}

// start starts the child process of a simulation, under package exact if possible, and returns a function that waits
// for it. o.Inexact gets the reason why the run may not be reproducible, if any.
func (o *Outcome) start(child *exec.Cmd, heartbeats *os.File) (wait func() error, err error) {
	if err := Exact(); err != nil {
		o.Inexact = err.Error()
		if child.Env == nil {
			child.Env = os.Environ()
		}
		child.Env = append(child.Env, "GOMAXPROCS=1")
		if err := child.Start(); err != nil {
			return nil, err
		}
		stop := o.watch(child.Process, heartbeats, func() { _ = child.Process.Signal(syscall.SIGQUIT) })
		return func() error { defer stop(); return child.Wait() }, nil
	}
	// The parent's environment is not inherited, since it affects memory use. The collector stops the world to mark,
	// since its progress would otherwise decide which goroutines assist it. PWD keeps the directory's name out of
	// absolute paths. With madvdontneed=0, Go reuses released memory without page faults.
	settings := "GODEBUG=gcstoptheworld=2,madvdontneed=0," + onlyFeatures()
	if child.Env == nil { // commandTest has set one
		// Two packages allocate paths while they are initialized, whose lengths depend on -trimpath and on where Go was
		// installed. That can move a later garbage collection, which reorders goroutines. go/build derives its path
		// from GOROOT. For expvar's handler, net/http notes the source file, except in its old mux; a simulation
		// serves no HTTP.
		child.Env = []string{"TMPDIR=" + workDir, "HOME=" + workDir, "GOROOT=/"}
		settings += ",httpmuxgo121=1"
	}
	child.Env = slices.Concat([]string{"GOMAXPROCS=1", settings}, child.Env, []string{"PWD=/proc/self/cwd"})
	r, err := exact.Start(child, exact.Options{Seed: exactrun.Seed(o.Plan.Seed, o.Order), Light: true})
	if err != nil {
		return nil, err
	}
	stop := o.watch(child.Process, heartbeats, func() { r.Signal(syscall.SIGQUIT) })
	return func() error {
		defer stop()
		err := r.Wait()
		o.Inexact = strings.Join(r.Doubts(), "; ")
		return err
	}, nil
}
