package raftdrill

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// failure is the error for a call of the machine that has failed.
type failure struct {
	// The Text of Failure is the machine's own, or "". It is private, as are the Entries and most of the Response.
	*session.Failure
	// what is a verb phrase such as "panics".
	what string
	// function is the one that has panicked, or the property that is false.
	function     string
	origin, node string
	// at is set for a failure at an entry.
	at *Range
}

// isLimit reports whether the call has hung or has reached a limit, which a real server may not.
func (f *failure) isLimit() bool { return f.Is(session.Hang, session.OutOfMemory) }

func (f *failure) Error() string {
	switch {
	case f.Op == protocol.Invariants && f.function != "":
		return fmt.Sprintf("the property %s fails after the replay from %s", f.function, f.origin)
	case f.at != nil:
		return fmt.Sprintf("%s %s at %s", f.Op, f.what, f.at)
	case f.Op == protocol.Restore:
		return fmt.Sprintf("Restore %s for %s", f.what, f.origin)
	}
	return fmt.Sprintf("%s %s on the state from %s", f.Op, f.what, f.origin)
}

var verbPhrases = map[session.FailureKind]string{
	session.Error:           "returns an error",
	session.Panic:           "panics",
	session.Goexit:          "panics",
	session.Crash:           "ends the process",
	session.NilSnapshot:     "returns nil",
	session.WrongReplyCount: "returns the wrong number of replies",
	session.Unreadable:      "fails",
}

// errorOf returns a *failure if the machine is the cause, another error if the host is, and nil for nil.
func (m *machine) errorOf(cause *session.Failure) error {
	switch {
	case cause == nil:
		return nil
	case cause.Is(session.HostError):
		return cause.Err
	case cause.Is(session.Unreadable) && cause.Op == protocol.Persist:
		return fmt.Errorf("write a snapshot to the folder for temporary files: %s", cause.Text)
	case cause.Is(session.Unreadable) && cause.Response.Unreadable == "": // the response does not decode
		return errors.New(cause.Text)
	}

	out := cause.Response
	f := &failure{Failure: cause, what: verbPhrases[cause.Kind], function: cmp.Or(out.Property, out.Function),
		origin: m.origin, node: m.node}
	f.Text = cmp.Or(out.Panic, out.Error, out.Unreadable)
	if ended, ok := errors.AsType[*process.Ended](f.Err); ok && ended.Crashed { // the reason quotes its output
		f.Text = ended.Reason
	} else if ok {
		f.what = ended.Reason
	}

	if n := len(f.Entries); n > 0 {
		f.at = &Range{First: f.Entries[0].Index, Last: f.Entries[n-1].Index}
	}
	return f
}

// name returns the name by which a directive accepts f.
func (f *failure) name() accept.Finding {
	switch {
	case f.Op == protocol.Invariants:
		return accept.In(accept.Property, f.function)
	case f.at != nil && f.function != "":
		return accept.In(accept.Panic, f.function)
	}
	return accept.In(accept.Failure, f.Op.String())
}

// errTooLarge ends a comparison, once drill.tooLarge is set.
var errTooLarge = errors.New("the state is too large to compare")

// recordFailure adds a failure of the machine to the result. It returns any other error, which ends the drill.
func (d *drill) recordFailure(err error) error {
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

	unsetField := d.program.UnsetField(&f.Response)
	facts := policy.Facts{policy.AtLimit: f.isLimit(), policy.UnsetField: unsetField != "",
		policy.AssertsOwnStore: d.program.OwnStore(f.Op) != "" && f.Is(session.Error, session.Panic),
		policy.WorksOtherwise:  f.Op == protocol.Restore && f.Is(session.Error), // the node's snapshot may be corrupt
		policy.InCapture:       f.Op == protocol.Capture, policy.InProperty: f.Op == protocol.Invariants}
	directive := map[policy.Fact]func() bool{policy.Accepted: func() bool { return d.Accepted.Accepts(f.name()) }}
	severity := policy.Classify(policy.Observation{Subject: policy.DrillFailure, Facts: facts, Evidence: directive})

	switch {
	case severity == policy.None:
	case severity == policy.Violation:
		d.reportFailure(f)
	case facts[policy.AtLimit], facts[policy.InCapture]:
		d.undecided("%v%s", f, d.private(f.Text))
	case facts[policy.UnsetField]:
		d.undecided("%v: %s", f, metadata.UnsetCaveat(unsetField))
	case facts[policy.AssertsOwnStore] && !facts[policy.WorksOtherwise]:
		d.undecided("%v: %s", f, d.program.OwnStoreClause(f.Op))
	default:
		d.undecided("%v, which is accepted, but leaves the rest unjudged", f)
	}
	return nil
}

// reportFailure makes one violation of all failures of a method in one place.
func (d *drill) reportFailure(f *failure) {
	summary := f.Error() + d.private(f.Text)
	key := fmt.Sprint(f.name(), f.what, f.Response.Stack)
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
	if f.Response.Stack != "" {
		lines = append(lines, "at "+f.Response.Stack)
	}
	if f.at == nil {
		return lines
	}

	lines = append(lines, "the replay began with "+f.origin)
	if d.ShowState && len(f.Entries) == 1 && f.Entries[0].Data != nil {
		lines = append(lines, d.describeEntry(f.at.First, f.Entries[0].Data))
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
