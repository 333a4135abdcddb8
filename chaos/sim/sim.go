package sim

import (
	"io"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/workload"
)

// Options configures how a plan is run. It cannot override the plan.
type Options struct {
	// Dir is where the run creates a temporary directory for the replicas' files, which it removes at the end. "" means
	// the system's temporary directory.
	Dir string
	// Modules is a folder for compiled modules that runs may share; "" compiles in every run.
	Modules string
	// History and Faults, if not nil, receive events as they happen. Program, Rerun and Shrink go into the header.
	History, Faults io.Writer
	Program         string
	Rerun, Shrink   string
	// Logger receives the replicas' logs; nil drops it.
	Logger *slog.Logger
	// Messages receives a line for each message between replicas, and Canisters a line for each message that a canister
	// ran. Either may be nil.
	Messages, Canisters io.Writer
	// Load is the user's workload, or nil for the built-in workload that the plan names. The account totals of its
	// canisters are not audited (see check.Books).
	Load *workload.Load
	// Seams are where bugs are planted; nil for none.
	Seams *Seams
	// Keep makes the run hold its events in memory for Result.History.
	Keep bool

	// Turn makes the run branch or stop at a given time.
	Turn Turn

	test       *goTest   // replaces the workload's clients (gotest.go); may be nil
	stopIfCold bool      // end the run after a setup that has missed the module cache (prepare.go)
	incidents  io.Writer // receives the run's unusual events (incidents.go); may be nil
	heartbeats io.Writer // receives a byte whenever the run makes progress (stall.go); may be nil
}

// Result is the outcome of a run.
type Result struct {
	Verdict check.Verdict
	// Causes names the known bugs that explain the verdict, as returned by Seams.Causes.
	Causes []string
	// History is nil unless Options.Keep.
	History *history.Log `json:"-"`
	// Simulated is the run's duration in virtual time, Real its duration in wall time, and CPU the CPU time that its
	// process used.
	Simulated, Real, CPU time.Duration
	// Faults counts the faults that began, Struck those that had an effect, Commits the committed rounds.
	Faults, Struck, Commits uint64
	// Ahead is how far the newest round's timestamp was ahead of the simulation's clock after the faults had ended.
	// Clock faults cause this.
	Ahead time.Duration
	// States are the replicas' saved states, if the run was stopped at its branch point (Options.Turn).
	States []State `json:",omitempty"`
	// Log has the entries up to the round of a false property, if that is the first violation and the load has a Go
	// package. It is empty if they are very large.
	Log []raft.Log `json:",omitempty"`

	cacheMisses uint64 // see prepare.go
}
