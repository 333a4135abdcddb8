package runner

import (
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// Config describes the application, its users, and the failures that count as violations.
type Config struct {
	// Canisters are installed in this order, except those that are already in the state that Restore loads.
	Canisters []Canister
	// Restore, if not nil, gives a new machine its initial state.
	Restore func(*fsm.Machine) error
	// Owner is the principal that installs the canisters. Nil means a built-in principal.
	Owner []byte

	// Outcalls returns the alternative answers to an HTTP outcall, at least one. Without it outcalls are rejected.
	Outcalls func(*fsm.HTTPRequest) []fsm.Responder

	// Calls lists the methods that the simulated users call; empty means all. A call with Draw set, or without Arg,
	// gets generated arguments.
	Calls []workload.Call
	// Messages seed the search: they run first, in this order.
	Messages []workload.Message
	// Off lists the faults that are not injected.
	Off sequence.Set[sequence.Fault]
	// SelfCalls allows faults in a canister's calls to itself.
	SelfCalls bool
	// FailOn lists the warnings that count as violations.
	FailOn sequence.Set[sequence.Problem]
	// PreferFSM is set if a package's raft.FSM is the program only because ProblemSnapshots was named. The saved
	// sequence of any failure then names that problem too, so that its replay selects the same program.
	PreferFSM bool

	// Start is the time of the first installation, in nanoseconds since 1970. 0 means a fixed time.
	Start int64
	// Private keeps the program's fields and log lines out of the stories of failures, unless it is "". It is the note
	// that says so (see record.Options).
	Private string

	// Cache is the folder of compiled modules; "" for none.
	Cache string
}

// Canister is one canister of the application.
type Canister struct {
	// Module is the version under test. Upgrades install it.
	workload.Module
	// ID is the canister's number, which determines its principal.
	ID fsm.CanisterID
	// Old, if not nil, is an older version that is installed first, and later upgraded to Module. If Restored is set,
	// it is the module that the restored state already has.
	Old *workload.Module
	// OldIsOptional is set if a refusal of the upgrade from Old is no violation in a search: a raft.FSM behind its own
	// Raft never meets that upgrade.
	OldIsOptional bool
	// Restored reports whether the canister is in the state that Config.Restore loads, and so need not be installed.
	Restored bool
	// UpgradeArg is the argument of upgrades; nil means the module's Arg.
	UpgradeArg []byte
	// Source is the source of Module, if that is a Go package built for line coverage.
	Source []gobuild.File
	// ModuleFlags is the value of --module and the other flags that select the Go package, for advice. It may be "".
	ModuleFlags string
}

// IsViolation reports whether p counts as a violation rather than a warning.
func (c *Config) IsViolation(p sequence.Problem) bool {
	if p.OnlyWarns() {
		return false
	}
	return !slices.Contains(sequence.Warnings, p) || c.FailOn.Has(p)
}

// judgesCalls reports whether FailOn makes a violation of a warning that any call can show.
func (c *Config) judgesCalls() bool {
	return slices.ContainsFunc(c.FailOn, sequence.Problem.JudgesCalls)
}
