package fsmprogram

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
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
	NewGenerator func(recorded []fsmlog.Log) Generator
	// KeepsGuess reports whether Apply may store a command's payload, whose type was guessed. It may be nil.
	KeepsGuess func(data []byte) bool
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

// CanGenerate reports whether some kind of command can be generated.
func (p *Program) CanGenerate() bool { return p.NewGenerator != nil }

// KindsOf returns the positions in Kinds of an entry's kinds. reported has those that the binary has seen run.
func (p *Program) KindsOf(e protocol.Entry, reported []int) []int {
	if p.KindOf != nil {
		reported = []int{p.KindOf(e.Data)}
	}
	return slices.DeleteFunc(slices.Clone(reported), func(k int) bool {
		return k < 0 || k >= len(p.Kinds) || e.IsConfiguration()
	})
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

// Block is a series of the user's statements below Apply, with a probe at its beginning.
type Block struct {
	// Statements counts its statements, without inner blocks. It may be 0.
	Statements int
	// HandlesError is set if the block runs only after an error, as the body of "if err != nil" does.
	HandlesError bool
}

// RaceBuild is a second binary of a Program, with the race detector.
type RaceBuild struct {
	Binary  string
	Getters []protocol.Getter
	// UserFile returns the name of a stack's file from the root of its module, or "" if it is not the user's.
	UserFile func(file string) string
}
