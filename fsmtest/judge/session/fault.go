package session

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// Effect is what an Interrupt does.
type Effect int

const (
	// Observe only lists the points of the operation. It and the two stops take no point.
	Observe Effect = iota
	// Kill ends the process at the point. If the operation does not reach that, the kill follows it.
	Kill
	// TearAndKill first lets a part of a large write happen.
	TearAndKill
	// FailWrite fails the change with ENOSPC. Unless the machine goes on after that, the run is NotApplicable.
	FailWrite
	// StopBefore and StopAfter close the machine and end its process, in place of the operation or after it.
	StopBefore
	StopAfter
)

// Interrupt runs an operation with a fault. It needs Environment.WatchesChanges. If the process ends, Recover must
// follow.
type Interrupt struct {
	Op Op
	At Point
	By Effect
	// PageEnd, unless it is 0, selects one of the write's sandbox.Cuts, up to which it stores its data before the kill
	// or the failure. A write without any is prevented as a whole.
	PageEnd int
}

// Interruption is the result of an Interrupt.
type Interruption struct {
	// Points has the changes that the operation has reached.
	Points []Point
	// LongWrites has those of them that can be cut.
	LongWrites []LongWrite
	// SmallWrites has the writes of less than a page. It omits the files that were empty at the operation's first write
	// to them, such as temporary ones.
	SmallWrites []SmallWrite
	// Change is the one that was prevented, such as "write sums.db", or "". File is the base name in it.
	Change, File string
	IsKill       bool
	// IsCut is set if a write has ended at Interrupt.PageEnd.
	IsCut bool
	// Place is set for a kill at a change.
	Place protocol.Place
	// HasSnapshot is set if raft's store had one afterwards.
	HasSnapshot bool
}

// IsFault reports whether the process was killed, or a write has failed.
func (in Interruption) IsFault() bool { return in.IsKill || in.Change != "" }

// IsInTestFile reports whether the innermost line of the user's is in a test file.
func (in Interruption) IsInTestFile() bool {
	return len(in.Place.Lines) > 0 && strings.Contains(in.Place.Lines[0], "_test.go:")
}

// AtClause returns the lines of Place as the end of a sentence, or "".
func (in Interruption) AtClause() string {
	if len(in.Place.Lines) == 0 {
		return ""
	}
	return ", at " + strings.Join(in.Place.Lines, ", ")
}

func (op Interrupt) run(s *Session) *Failure {
	// The made-up first configuration is a call of its own, whose changes must not shift the points.
	if entries, ok := op.Op.(Apply); ok {
		if f := s.bootstrapBefore(entries); f != nil {
			return f
		}
		defer func(e *protocol.Entry) { s.Bootstrap = e }(s.Bootstrap)
		s.Bootstrap = nil
	}

	unanswered := len(s.Unanswered)
	seen, f := op.watch(s)
	seen.HasSnapshot = s.isStored
	defer func() { s.Interruptions = append(s.Interruptions, seen) }()
	if op.By == Observe || f.Is(HostError) || f != nil && !seen.IsFault() {
		return f
	}

	// No client waits for the replies so far, and the judge's own kill is no failure.
	clear(s.Replies)
	s.Unanswered = s.Unanswered[:unanswered]
	if _, ok := op.Op.(Snapshot); ok {
		s.repeatsSnapshot = true
	}

	switch op.By {
	case FailWrite:
		if f.Is(Error) && f.Op == protocol.Restore { // raft goes on, and the leader sends its snapshot again
			f = op.Op.run(s)
		}
		if f != nil || !seen.IsFault() {
			return &Failure{Kind: NotApplicable, At: -1, Text: "the machine has not gone on after a failed write"}
		}
		return nil
	case StopBefore, StopAfter:
		s.Close()
	default:
		seen.IsKill = true
	}
	s.Kill()
	return nil
}

// watch runs the operation as far as it gets.
func (op Interrupt) watch(s *Session) (Interruption, *Failure) {
	if _, opens := op.Op.(Open); opens && op.By == StopBefore {
		s.Kill()
		if err := RemoveAll(s.host.Dir); err != nil {
			return Interruption{}, &Failure{Kind: HostError, Op: protocol.New, At: -1, Err: err}
		}
	}
	if op.By == StopBefore {
		return Interruption{}, nil
	}

	w := &watch{at: op.At, by: op.By, pageEnd: op.PageEnd, counts: map[sandbox.Verb]int{}, hadData: map[string]bool{}}
	s.host.watch.Store(w)
	defer s.host.watch.Store(nil)
	f := op.Op.run(s)
	return w.end(), f
}

func (op Interrupt) print(st *Story) {
	first := st.step() + 1
	op.Op.print(st)
	if len(st.Interruptions) == 0 { // the run has ended before
		return
	}
	seen := st.Interruptions[0]
	st.Interruptions = st.Interruptions[1:]
	st.hasSnapshot = seen.HasSnapshot

	call := "that call"
	switch op.Op.(type) {
	case Open:
		call = "its first start"
	case Recover:
		call = "that restart"
	case Apply:
		if first < st.step() {
			call = "the batch of " + stepRange(first, st.step())
		}
	}

	switch {
	case !seen.IsFault():
	case !seen.IsKill && seen.IsCut:
		st.Add("in %s, the disk fills up, so one attempt to %s stores only a part%s", call, seen.Change, seen.AtClause())
	case !seen.IsKill:
		st.Add("in %s, one attempt to %s fails with ENOSPC%s", call, seen.Change, seen.AtClause())
	case seen.Change == "":
		st.Add("the process is killed after %s", call)
	default:
		st.Add("the process is killed in %s, before it can %s%s", call, seen.Change, seen.AtClause())
	}
}

func stepRange(first, last int) string {
	if first == last {
		return fmt.Sprint("step ", first)
	}
	return fmt.Sprintf("steps %d to %d", first, last)
}
