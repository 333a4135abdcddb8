package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Config configures the benchmark. The zero value is usable, but measures no restores; see RestoreCommand.
type Config struct {
	// Dir is the directory in which the benchmark creates its temporary folder; "" means the system's default. It needs
	// 3 GiB of free space, or 2.5 times the largest size in Restore if that is more.
	Dir string
	// Restore lists the sizes of the states to restore, in MiB and ascending. Empty means 64 and 1024. A state needs
	// its size in page cache, plus 1 GiB.
	Restore []int
	// RestoreCommand is the command line of a process that calls RestoreChild with its last argument and prints the
	// result as JSON. If empty, restores are not measured.
	RestoreCommand []string
	// Canisters is the number of canisters that the "canisters" benchmark changes before each checkpoint; 0 means
	// 10,000.
	Canisters int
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
	{"bytes", (*run).bytesWritten},
	{"merges", (*run).pyramid},
	{"speed", (*run).throughput},
	{"transfer", (*run).transfer},
	{"compression", (*run).compression},
	{"rounds", (*run).rounds},
	{"canisters", (*run).canisters},
	{"restore", (*run).restores},
}

// Parts returns the names of the benchmarks.
func Parts() (names []string) {
	for _, p := range parts {
		names = append(names, p.name)
	}
	return names
}

// Run runs all benchmarks, or those in c.Only. If ctx ends, it returns the partial result and ctx's error.
func Run(ctx context.Context, c Config) (r *Result, err error) {
	if c.Progress == nil {
		c.Progress = func(string) {}
	}
	if len(c.Restore) == 0 {
		c.Restore = []int{64, 1024}
	}
	if c.Canisters = cmp.Or(c.Canisters, 10_000); c.Canisters < 0 {
		return nil, fmt.Errorf("%d canisters can't be measured: want 1 or more", c.Canisters)
	}
	for _, size := range c.Restore {
		if size < 1 || size > 4096 {
			return nil, fmt.Errorf("a state of %d MiB can't be restored: sizes from 1 to 4096 are possible", size)
		}
	}
	for _, name := range c.Only {
		if !slices.Contains(Parts(), name) {
			return nil, fmt.Errorf("%q can't be measured: want some of %s", name, strings.Join(Parts(), ", "))
		}
	}
	dir, err := os.MkdirTemp(c.Dir, "lockstep-bench-")
	if err != nil {
		return nil, fmt.Errorf("make folder to measure in: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	engine, err := canister.NewEngine(canister.EngineConfig{})
	if err != nil {
		return nil, err
	}
	defer engine.Close()
	b := &run{ctx: ctx, config: c, dir: dir, engine: engine, result: newResult(dir)}
	start := time.Now()
	for _, p := range parts {
		if len(c.Only) > 0 && !slices.Contains(c.Only, p.name) {
			continue
		}
		if err := errors.Join(ctx.Err(), p.measure(b)); err != nil {
			return b.result, err
		}
		b.result.Seconds = time.Since(start).Seconds()
	}
	return b.result, nil
}

// run is the state of Run.
type run struct {
	ctx    context.Context
	config Config
	dir    string
	engine *canister.Engine
	result *Result
}

// figure records f, unless the run was interrupted, which may have cut its measurement short.
func (b *run) figure(f display.Figure) {
	if b.ctx.Err() == nil {
		b.result.Figures = append(b.result.Figures, f)
	}
}
