package fsmcheck

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

// Program is a test binary that serves a raft.FSM, with the facts that its source has shown.
type Program struct {
	// Binary is an absolute path, and Dir the package's directory, in which its tests expect to run.
	Binary, Dir string
	// Race may be nil without Options.Race.
	Race *RaceBuild

	// Kinds names the kinds of command. It is empty if they cannot be counted.
	Kinds []string
	// KindOf returns the position in Kinds of an entry's kind, or -1. It is nil if the binary reports the kinds that
	// run, through package probe.
	KindOf func(data []byte) int
	// OtherBranches counts the branches of a second guess at the kinds, by which a search may pass too. The binary
	// reports them like kinds, with the numbers that follow those of Kinds.
	OtherBranches int
	// Describe returns an entry's data as a Go value on one line, or "" if its format is unknown. It may be nil.
	Describe func(data []byte) string
	// Renamings returns the ways to make many commands of one, each with another name, key or ID in some of its
	// fields. Each function gives other data for each n from 0 to 9999, and the same for the same n. It may be nil.
	Renamings func(data []byte) []func(n int) []byte
	// Rewrite returns a command with the texts that replace returns for its strings and integers. It may be nil.
	Rewrite func(data []byte, replace func(field, text string) string) []byte
	// NewGenerator returns the generator of one job. It is nil if no kind of command has a usable form.
	NewGenerator func(recorded []Log) Generator
	// Blocks has the code below Apply, by the numbers that its probes report. It is empty if there are none.
	Blocks []Block
	// Fingerprints has a hash of each block's code, for comparing versions. A build without probes may have them too.
	Fingerprints []string

	// Dropped has the names in //lockstep:drop. An upgrade to this program may lose those fields.
	Dropped []string

	// IsAdapted is set if the machine is created as its module is, and not by lockstepFSM. Its properties may then rely
	// on their writes being discarded.
	IsAdapted bool
	// ServerFields is empty unless the machine's creation was guessed.
	ServerFields []metadata.ServerField

	// NeverSnapshots is set if Snapshot or Persist certainly fails in every state.
	NeverSnapshots bool
	// PersistMayLock is set unless Persist certainly takes no lock.
	PersistMayLock bool
	// RemovesFolders is set if an entry may call RemoveAll.
	RemovesFolders bool
	// SkipsRestoreOnStart is the line that sets raft's NoSnapshotRestoreOnStart.
	SkipsRestoreOnStart ServerLine
	// CallsBarrier and CallsRestore are the lines that call those methods of raft.Raft.
	CallsBarrier, CallsRestore ServerLine
	// OwnSink and OwnReader are "", or the "file.go:LINE" of a type assertion that the judge's sink or reader does not
	// satisfy. The machine may then need its own SnapshotStore.
	OwnSink, OwnReader string
	// Uncontrolled says why the binary cannot control the sources of nondeterminism, or is "" if it can.
	Uncontrolled string
}

// UnsetField returns the path of the field that has caused the panic in a response, if that is nil only because the
// machine's creation was guessed. Otherwise it returns "".
func (p *Program) UnsetField(out *protocol.Response) string {
	for _, f := range p.ServerFields {
		if slices.Contains(out.Unset, f.Path) && f.Explains(out.Panic, strings.Split(out.Stack, ", ")) {
			return f.Path
		}
	}
	return ""
}

// OwnStore returns OwnSink or OwnReader for the call that gets such a value, and "" for any other.
func (p *Program) OwnStore(op protocol.Op) string {
	return map[protocol.Op]string{protocol.Persist: p.OwnSink, protocol.Restore: p.OwnReader}[op]
}

// OwnStoreClause says why a failure of such a call is undecided.
func (p *Program) OwnStoreClause(op protocol.Op) string {
	return fmt.Sprintf("%v seems to need your own SnapshotStore, by the type assertion at %s: "+
		"let lockstepFSM return an adapter that wraps the sink and the reader", op, p.OwnStore(op))
}

// Entry is a log entry that reaches a machine.
type Entry struct {
	// Index and Term may be 0 in a recorded log, since tests often leave them so.
	Index, Term      uint64
	Data, Extensions []byte
	// IsConfiguration is set for a change of members. Data then is an encoded raft.Configuration.
	IsConfiguration bool
	// AppendedAt is zero if the entry has the time of the log's clock.
	AppendedAt time.Time
	// IsGenerated is set for a command that neither a test nor the user has given.
	IsGenerated bool
}

// Log is the entries of one machine.
type Log struct {
	// Name says where the log comes from: a test or a file.
	Name string
	// Clock is the time at which the log was recorded. The machine's clock begins there, so that the deadlines in
	// entries keep their meaning.
	Clock   time.Time
	Entries []Entry
	// Places is set in the log of a violation. Without it, the judge chooses.
	Places *Places
	// Fault is set, with Places, if that violation needs a kill or a failing write.
	Fault *check.Fault
	// IsStale is set if an earlier version of the tests has applied the entries. They count as generated.
	IsStale bool
}

// Places are the positions in a log at which the checks of snapshots act, as numbers of entries.
type Places struct {
	// Snapshot is called after so many entries, and Persist after so many if it is delayed. An instance that lags has
	// applied Lagging entries before it restores the snapshot.
	Snapshot, Persist, Lagging int
}

// Options control a search.
type Options struct {
	Seed uint64
	// Steps ends the search after so many judged entries, and Duration after that time. 0 means no limit.
	Steps    uint64
	Duration time.Duration
	// FinishRecorded lets the search outlast Duration, by up to ten minutes, until it has judged all given logs.
	FinishRecorded bool
	// Recording, unless it is nil, delivers once the logs that replace the stale ones. A pass waits for them.
	Recording <-chan []Log
	// Jobs is the number of machines that run at a time, from 1 on.
	Jobs      int
	KeepGoing bool
	// FailOnPanics makes a panic of Apply a violation, and NeedAllKinds makes the search undecided unless each kind of
	// command has succeeded.
	FailOnPanics, NeedAllKinds bool
	// NoCrashes leaves out kills and failing writes. FailOnDiskErrors makes a finding of the latter a violation.
	NoCrashes, FailOnDiskErrors bool
	// Race replays the logs under the race detector. FailOnRaces, which needs it, makes a getter's race a violation.
	Race, FailOnRaces bool
	// RepeatsRace is set for the replay of a saved race, which is undecided if its calls may not have overlapped.
	RepeatsRace bool
	// Accepted has the findings that are not reported. It may be nil.
	Accepted *accept.Set
	// Supplements is set if the machine has been judged as a module, and the logs are of that search. A difference in
	// fields that no snapshot holds is then a warning.
	Supplements bool

	// Scratch is the absolute path of an empty directory for the machines' folders.
	Scratch string
	// Output receives what the machines print, from one goroutine at a time.
	Output io.Writer

	// These functions may be nil. One is called at a time. Progress is called after each check, Found for each
	// violation, and Keep for each mixed or generated log that has reached something new.
	Progress func(Stats)
	Found    func(*Violation)
	Keep     func(Log)
}
