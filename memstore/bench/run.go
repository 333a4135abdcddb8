package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/memstore"
)

// Config configures the benchmark. The zero value is usable.
type Config struct {
	// Dir is the directory for the files that hold the memories' initial contents; "" means the system's temporary
	// directory. The files take half a gigabyte, and are unlinked as soon as they are created.
	Dir string
	// Budget limits the time for the matrix. Cells that do not fit are skipped and reported as such. With 0, the
	// matrix ends 165 seconds after Run began.
	Budget time.Duration
	// Only lists the benchmarks to run, by the names that Parts returns; empty means all.
	Only []string
	// Progress, if not nil, is called with the name of each measurement.
	Progress func(string)
}

// parts lists the benchmarks in the order in which they run.
var parts = []struct {
	name    string
	measure func(*run) error
}{
	{"mixed", (*run).mixed},
	{"stream", (*run).stream},
	{"figures", (*run).figures},
	{"protect", (*run).protect},
	{"matrix", (*run).matrix},
}

// Parts returns the names of the benchmarks, for Config.Only.
func Parts() (names []string) {
	for _, p := range parts {
		names = append(names, p.name)
	}
	return names
}

// Run runs all benchmarks, or those in c.Only. If ctx ends, it stops between two messages and returns the partial
// result and ctx's error.
func Run(ctx context.Context, c Config) (*Result, error) {
	for _, name := range c.Only {
		if !slices.Contains(Parts(), name) {
			return nil, fmt.Errorf("unknown part %q: want some of %s", name, strings.Join(Parts(), ", "))
		}
	}
	if c.Progress == nil {
		c.Progress = func(string) {}
	}
	start := time.Now()
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // collect garbage only in run.heat
	r := &Result{Machine: machine()}
	w, err := newWorkshop()
	if err != nil {
		return r, err
	}
	s, err := memstore.OpenStore(memstore.StoreConfig{CopyIn: memstore.CopyInConfig{Manual: true}})
	if err != nil {
		return r, err
	}
	defer s.Close()
	busy, err := memstore.OpenStore(memstore.StoreConfig{CopyIn: memstore.CopyInConfig{PerWrite: -1}})
	if err != nil {
		return r, err
	}
	defer busy.Close()
	b := &run{ctx: ctx, started: start, config: c, workshop: w, store: s, busy: busy, result: r}
	for _, p := range parts {
		if len(c.Only) > 0 && !slices.Contains(c.Only, p.name) {
			continue
		}
		err := p.measure(b)
		if r.Took = time.Since(start); err != nil {
			return r, err
		}
	}
	return r, nil
}

// run is the state of Run.
type run struct {
	ctx      context.Context
	config   Config
	workshop *workshop
	store    *memstore.Store
	busy     *memstore.Store // the store of the noPause series
	result   *Result
	started  time.Time
	heated   time.Time // when heat last did something
	deadline time.Time // when the current block of the matrix must end
}

// subject creates the series for a tracker or a baseline mode, on a memory with the contents of from.
func (b *run) subject(name memstore.Tracker, from source, pages memstore.PageCount, query bool) (series, error) {
	if name == untracked || name == resident {
		return newPlain(b.workshop, name, from, pages)
	}
	if name == noPause {
		return newTracked(b.workshop, b.busy, memstore.TrackerAdaptive, from, pages, query)
	}
	return newTracked(b.workshop, b.store, name, from, pages, query)
}

// pauseAfter is the idle time after each message, far shorter than a round of consensus. A tracker's work during the
// pause is measured separately.
const pauseAfter = 2 * time.Millisecond

// rest stands in for the idle time after a message: it lets the store do its background work for at most pauseAfter.
func (b *run) rest() { b.store.CopyIn(pauseAfter) }

// repeat runs some warm-up messages of a series, and then n measured ones.
func (b *run) repeat(s series, op string, p Pattern, warmups, n int) (samples []Sample, err error) {
	for i := range warmups + n {
		if err := b.ctx.Err(); err != nil {
			return samples, err
		}
		b.heat()
		one, err := s.message(op, p, i+1, false)
		if err != nil {
			return samples, err
		}
		b.rest()
		if i >= warmups {
			samples = append(samples, one)
		}
	}
	return samples, nil
}

func costs(samples []Sample) (cpu, wall, save []time.Duration) {
	for _, s := range samples {
		cpu, wall, save = append(cpu, s.CPU), append(wall, s.Wall), append(save, s.Save)
	}
	return cpu, wall, save
}

func medianCPU(samples []Sample) time.Duration {
	cpu, _, _ := costs(samples)
	m, _, _ := summary(cpu)
	return m
}

// medianFinding returns the median cost of a message, excluding the page comparison.
func medianFinding(samples []Sample) time.Duration {
	var d []time.Duration
	for _, s := range samples {
		d = append(d, s.CPU-s.Compare)
	}
	m, _, _ := summary(d)
	return m
}

func machine() Machine {
	var u unix.Utsname
	_ = unix.Uname(&u)
	m := Machine{Kernel: unix.ByteSliceToString(u.Release[:]), Processors: runtime.NumCPU(), Probe: memstore.Probe()}
	if info, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(info)) {
			if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
				m.Processor = strings.TrimSpace(value)
				break
			}
		}
	}
	return m
}

// shortMessage abbreviates an error for a table.
func shortMessage(err error) string {
	if m, ok := errors.AsType[*memstore.MapError](err); ok {
		return fmt.Sprintf("%s: errno %d", m.Op, int(m.Errno))
	}
	return err.Error()
}

// AvailableMemory returns the host's available memory in bytes, or the cgroup's limit if that is less.
func AvailableMemory() uint64 {
	info, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(info)) {
		var kib uint64
		if n, _ := fmt.Sscanf(line, "MemAvailable: %d kB", &kib); n == 1 {
			return min(kib<<10, uint64(hostlimit.Memory()))
		}
	}
	return 0
}
