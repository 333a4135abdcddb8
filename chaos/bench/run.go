package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Config configures the benchmark.
type Config struct {
	// Pool runs the simulations, one at a time. Required. Its worker program must support the injected bugs of package
	// plant.
	Pool *sim.Pool
	// Draw generates the fault plan for a seed, the same one that a user's simulated run with that seed would get.
	// Required.
	Draw func(seed uint64) *plan.Plan
	// Real generates the fault plan for a seed, as a user's run would, and runs it on real processes. If it is nil,
	// real runs are not measured.
	Real func(ctx context.Context, seed uint64) (RealRun, error)
	// Own returns the simulation job that runs a plan with the user's Wasm modules. If it is nil, the measurement named
	// "module" is skipped.
	Own func(context.Context, *plan.Plan) sim.Job
	// Seeds and RealSeeds are the numbers of generated plans to run, simulated and on real processes. Seeds start at 1.
	// 0 means 60 and 6 respectively.
	Seeds, RealSeeds uint64
	// MiB is the size of the states that the "localise" measurement compares; 0 means 1024. Calls is the length of the
	// history that the "linear" measurement checks; 0 means 1 000 000.
	MiB, Calls int
	// Dir is where the states' checkpoints are written; "" is the system's folder for temporary files.
	Dir string
	// Only lists the measurements to run, by the names that Parts returns. Empty means all.
	Only []string
	// Progress, if not nil, is called with a description of each measurement.
	Progress func(string)
}

// RealRun is the result of a run with real processes.
type RealRun struct {
	// Verified counts the faults that had an effect and after which all replicas were seen to agree again. CPU is the
	// total CPU time of all processes.
	Verified int
	CPU      time.Duration
}

// Result holds all measurements.
type Result struct {
	Figures []display.Figure `json:"figures"`
	Seconds float64          `json:"seconds"`
}

// parts lists the measurements in the order in which they run.
var parts = []struct {
	name, what string
	measure    func(*run) error
}{
	{"speed", "simulated time per CPU time", (*run).speeds},
	{"drawn", "generated plans, simulated", (*run).generated},
	{"module", "the given module, if any", (*run).module},
	{"real", "generated plans, real", (*run).reals},
	{"planted", "planted bugs", (*run).planted},
	{"upstream", "known defects of raft", (*run).upstream},
	{"localise", "finding what differs", (*run).localise},
	{"linear", "linearizability", (*run).linear},
}

// Parts returns the names of the measurements.
func Parts() (names []string) {
	for _, p := range parts {
		names = append(names, p.name)
	}
	return names
}

// Run runs all measurements, or those in c.Only. If ctx ends, it returns the partial result and ctx's error.
func Run(ctx context.Context, c Config) (*Result, error) {
	for _, name := range c.Only {
		if !slices.Contains(Parts(), name) {
			return nil, fmt.Errorf("unknown measurement %q: want some of %s", name, strings.Join(Parts(), ", "))
		}
	}
	if c.Progress == nil {
		c.Progress = func(string) {}
	}
	c.Seeds, c.RealSeeds = cmp.Or(c.Seeds, 60), cmp.Or(c.RealSeeds, 6)
	c.MiB, c.Calls = cmp.Or(c.MiB, 1024), cmp.Or(c.Calls, 1_000_000)
	r := &run{ctx: ctx, Config: c, result: &Result{}}
	began := time.Now()
	for _, p := range parts {
		if len(c.Only) > 0 && !slices.Contains(c.Only, p.name) {
			continue
		}
		c.Progress(p.what)
		err := errors.Join(ctx.Err(), p.measure(r))
		if r.result.Seconds = time.Since(began).Seconds(); err != nil {
			return r.result, fmt.Errorf("%s: %w", p.what, err)
		}
	}
	return r.result, nil
}

// run is the state of Run.
type run struct {
	Config
	ctx    context.Context
	result *Result
}

// figure records f, unless the run was interrupted, which may have cut its measurement short.
func (b *run) figure(f display.Figure) {
	if b.ctx.Err() == nil {
		b.result.Figures = append(b.result.Figures, f)
	}
}

// WriteJSON writes the result as JSON.
func (r *Result) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(r)
}

// WriteText writes the figures as a table.
func (r *Result) WriteText(w io.Writer) error {
	if err := display.WriteFigures(w, r.Figures); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "\nmeasured in %.0f s\n", r.Seconds)
	return err
}
