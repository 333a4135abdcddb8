package raftdrill

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/process"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/raftfolder"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
	"github.com/lockstep-raft/lockstep/internal/gosource/ordered"
)

// failure is the error for a call of the machine that has failed.
type failure struct {
	op protocol.Op
	// what is a verb phrase such as "panics". text is the machine's own, and private.
	what, text string
	// function is the one that has panicked, or the property that is false.
	function, stack string
	origin, node    string
	// at is set for a failure at an entry, and data has that entry if it is known.
	at   *Range
	data []byte
	// isLimit is set if the call has hung or has reached a limit, which a real server may not.
	isLimit bool
	// unsetField is the result of fsmcheck.Program.UnsetField.
	unsetField string
}

func (f *failure) Error() string {
	switch {
	case f.op == protocol.Invariants && !f.isLimit && f.function != "":
		return fmt.Sprintf("the property %s fails after the replay from %s", f.function, f.origin)
	case f.at != nil:
		return fmt.Sprintf("%s %s at %s", f.op, f.what, f.at)
	case f.op == protocol.Restore:
		return fmt.Sprintf("Restore %s for %s", f.what, f.origin)
	}
	return fmt.Sprintf("%s %s on the state from %s", f.op, f.what, f.origin)
}

// failureIn returns the *failure that a response reports, or nil.
func (m *machine) failureIn(op protocol.Op, out *protocol.Response) error {
	what := ""
	switch {
	case out.Panic != "":
		what = "panics"
	case out.Error != "":
		what = "returns an error"
	case out.IsNil:
		what = "returns nil"
	default:
		return nil
	}
	return &failure{op: op, what: what, text: cmp.Or(out.Panic, out.Error), stack: out.Stack,
		function: cmp.Or(out.Property, out.Function), origin: m.origin, node: m.node,
		unsetField: m.program.UnsetField(out)}
}

func (m *machine) failureOfEnd(op protocol.Op, ended *process.Ended) *failure {
	f := &failure{op: op, what: ended.Reason, isLimit: !ended.Crashed, origin: m.origin, node: m.node}
	if ended.Crashed { // the reason quotes its output
		f.what, f.text = "ends the process", ended.Reason
	}
	return f
}

// name returns the name by which a directive accepts f.
func (f *failure) name() accept.Finding {
	switch {
	case f.op == protocol.Invariants:
		return accept.In(accept.Property, f.function)
	case f.at != nil && f.function != "":
		return accept.In(accept.Panic, f.function)
	}
	return accept.In(accept.Failure, f.op.String())
}

// errTooLarge ends a comparison, once drill.tooLarge is set.
var errTooLarge = errors.New("the state is too large to compare")

// absorb adds a failure of the machine to the result. It returns any other error, which ends the drill.
func (d *drill) absorb(err error) error {
	if errors.Is(err, errTooLarge) {
		return nil
	}
	f, ok := errors.AsType[*failure](err)
	if !ok {
		return err
	}
	if f.at != nil {
		d.evidence.fatal = append(d.evidence.fatal, f.at.First)
	}

	switch {
	case f.isLimit || f.op == protocol.Capture:
		d.undecided("%v%s", f, d.private(f.text))
	case f.unsetField != "":
		d.undecided("%v: %s", f, metadata.UnsetCaveat(f.unsetField))
	case !d.Accepted.Accepts(f.name()):
		d.reportFailure(f)
	case f.op != protocol.Invariants:
		d.undecided("%v, which is accepted, but leaves the rest unjudged", f)
	}
	return nil
}

// reportFailure makes one violation of all failures of a method in one place.
func (d *drill) reportFailure(f *failure) {
	summary := f.Error() + d.private(f.text)
	key := fmt.Sprint(f.name(), f.what, f.stack)
	found := d.failures[key]
	if found == nil {
		found = &Finding{Problem: Failure, Summary: summary, Details: d.detailsOf(f)}
		d.failures[key] = found
		d.Violations = append(d.Violations, found)
	}

	if summary != found.Summary {
		found.Details = ordered.Add(found.Details, "also, "+summary)
	}
	if f.node != "" {
		found.Nodes = ordered.Add(found.Nodes, f.node)
	}
}

func (d *drill) detailsOf(f *failure) (lines []string) {
	if f.stack != "" {
		lines = append(lines, "at "+f.stack)
	}
	if f.at == nil {
		return lines
	}

	lines = append(lines, "the replay began with "+f.origin)
	if d.ShowState && f.data != nil {
		lines = append(lines, d.describeEntry(f.at.First, f.data))
	}
	if !slices.ContainsFunc(d.cluster.Snapshots(), func(s *raftfolder.Snapshot) bool { return s.Index >= f.at.Last }) {
		lines = append(lines, "no snapshot covers the entry, so it may be uncommitted")
	}
	return lines
}

// describeEntry returns a line with private data.
func (d *drill) describeEntry(index uint64, data []byte) string {
	text := ""
	if d.program.Describe != nil {
		text = d.program.Describe(data)
	}
	return fmt.Sprintf("entry %d%s", index, d.private(cmp.Or(text, strconv.Quote(string(data)))))
}
