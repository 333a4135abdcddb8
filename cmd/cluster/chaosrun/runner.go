package chaosrun

import (
	"context"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/fuzz/application"
)

// Layer is a way to run plans.
type Layer struct {
	// Name is as in history.Header.Layer, and Flags select the layer on the command line.
	Name, Flags string
	// JudgesInterrupted is set if a run still gets a verdict after Config.Interrupt.
	JudgesInterrupted bool
	// RunsToFail is how often a plan is worth running in the hope that it fails.
	RunsToFail int
	// MaxStateBytes limits the state that a run starts from; 0 means no limit.
	MaxStateBytes uint64
	// Open returns a Runner, which the caller must close.
	Open func(Config) (Runner, error)
}

// The layers. Exact falls back to Real on a system that does not allow exact runs.
var (
	Simulated = Layer{Name: "sim", Flags: "--sim", RunsToFail: 20,
		MaxStateBytes: sim.MaxStateBytes, Open: openSimulated}
	Real  = Layer{Name: "real", Flags: "--real", JudgesInterrupted: true, RunsToFail: 5, Open: openReal}
	Exact = Layer{Name: "real", Flags: "--real --exact", JudgesInterrupted: true, RunsToFail: 5, Open: openExact}
)

// Config holds the settings that all runs of a Runner share.
type Config struct {
	App *application.App
	// Version is recorded in reports.
	Version string
	// Parallel is the number of concurrent runs; 0 means as many as suit the layer.
	Parallel int
	// Say prints a notice for the user.
	Say            func(string)
	OutcallAnswers []byte

	// Plant, Turn and Show are for simulations. Show lists the traces to add to a report; see ValidateShow.
	Plant string
	Turn  sim.Turn
	Show  []string

	// The others are for real processes. With ReplicaArgs this program must call real.Serve, and with DriverArgs
	// real.Drive.
	ReplicaArgs, DriverArgs []string
	Lie                     bool
	Command                 *real.Command
	AllowOutcalls           []string
	Interrupt               <-chan struct{}
}

// Runner runs plans on one layer. It is safe for concurrent use.
type Runner interface {
	// Generate returns the plan of a seed. The caller may set the replicas and the time of the shape.
	Generate(seed uint64, s plan.Shape) *plan.Plan
	// Supports returns an error if the layer cannot run the plan.
	Supports(*plan.Plan) error
	// Run runs a job. If that is impossible, the Outcome has an error and a failed verdict.
	Run(context.Context, Job) Outcome
	// Planted injects each bug that the layer has, and reports the results in order. It returns the number of bugs;
	// fewer are reported if ctx ends. s is as for Generate.
	Planted(ctx context.Context, s plan.Shape, report func(plant.Caught)) (bugs int, err error)
	// Repeats reports whether the same job always has the same outcome.
	Repeats() bool
	// Parallel returns how many jobs should run at a time.
	Parallel() int
	Close() error
}

// Job is one run of a plan.
type Job struct {
	Plan *plan.Plan
	// Order selects the interleaving of concurrent events, if the Runner repeats.
	Order uint64
	// Dir is the directory for the report. If it is "", no report is kept, except that with KeepFailed a run that
	// cannot be simulated again keeps a temporary one unless it agreed.
	Dir        string
	KeepFailed bool
	// Rerun and Shrink are the commands that repeat the run and reduce its plan, for the report.
	Rerun, Shrink string
	// Twice runs the job a second time, to check that it repeats.
	Twice bool
	// Progressed, if not nil, receives the progress of real processes.
	Progressed func(real.Progress)
	// Step, if not nil, receives a line that says how far a simulation is. It needs Dir.
	Step func(string)
}

// Outcome is the result of a Job. Its Dir is the report that was kept, or "". Its Twice is set if two runs were
// compared.
type Outcome struct {
	Job
	Verdict check.Verdict
	Err     error
	// Interrupted is set if the run was stopped early, and Abandoned if it was not judged for that reason.
	Interrupted, Abandoned bool
	Took, CPU              time.Duration
	// Faults counts the faults that began, Struck those that had an effect, and Verified those of these after which
	// real replicas were seen equal again.
	Faults, Struck, Verified int
	// Inexact says why the run may not be reproducible, and Differs describes the first difference of a second run.
	Inexact, Differs string
	// Traced is set for a run of the layer Exact.
	Traced bool
	// Causes are the known defects of hashicorp/raft that showed in a run with plant.BareRaft.
	Causes []plant.Defect
	// Shown are the paths of the files for Config.Show.
	Shown []string
	// Command is the result of Config.Command, or nil.
	Command *real.CommandResult
	// One of Sim and Real has the details, unless the run was abandoned or could not be completed.
	Sim  *sim.Result
	Real *real.Result

	failed *failedSimulation
}

// Exact reports whether a run of real processes can be repeated exactly: it was traced, and nothing suggests that a
// repetition would differ.
func (o *Outcome) Exact() bool { return o.Traced && o.Err == nil && o.Inexact == "" && o.Differs == "" }

func failed(j Job, err error) Outcome { return Outcome{Job: j, Err: err, Verdict: check.Failed(err)} }

const notExact = "runs are not exact on this system, so the same seed may have different outcomes: "
