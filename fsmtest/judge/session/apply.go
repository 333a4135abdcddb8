package session

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/probe"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// firstWindow is the first value of Session.window.
const firstWindow = 256

// Apply delivers entries that were committed together, like runFSM in hashicorp/raft. Several need ApplyBatch.
type Apply struct {
	Entries []protocol.Entry
	// At is the position of the first entry in its log.
	At int
	Delivery
}

// Delivery has the options of an Apply.
type Delivery struct {
	// IsSilent leaves the entries out of the replies and the story. They only prepare a state.
	IsSilent bool
	// Unbatched uses Apply even if there is an ApplyBatch, as raft.RecoverCluster does.
	Unbatched bool
	// These are as in protocol.Request. CallsInvariants is only for a machine whose state is never read.
	CaptureAtOnce, KeepsResults, CallsInvariants bool
}

// Reply is what an entry has done. Kinds, Blocks and Denied are those of its whole batch.
type Reply struct {
	// Value is nil if the reply to a real entry could not be read.
	Value *image.Image
	// Kinds has the kinds of command whose code has run.
	Kinds []int
	// Blocks has the blocks of code that have run, in ascending order. It needs Options.Covers.
	Blocks []int
	// IsRejected is a guess, by IsRejection or by the code that has run.
	IsRejected bool
	// Denied is an action that the sandbox has denied during the call.
	Denied string
}

// EntryOf returns a raft.Log as a machine's process takes it. A configuration must be valid.
func EntryOf(l *raft.Log) protocol.Entry {
	e := protocol.Entry{Index: l.Index, Term: l.Term, Data: l.Data, Extensions: l.Extensions, AppendedAt: l.AppendedAt}
	if l.Type == raft.LogConfiguration {
		e.Members, _ = json.Marshal(raft.DecodeConfiguration(l.Data)) // its fields always marshal
	}
	return e
}

// Method returns the call that raft makes for the entries, or 0 if they do not reach such a machine.
func (op Apply) Method(m protocol.Machine) protocol.Op {
	switch {
	case m.IsBatching && !op.Unbatched:
		return protocol.ApplyBatch
	case !op.Entries[0].IsConfiguration():
		return protocol.Apply
	case m.StoresConfiguration && !m.IsBatching:
		return protocol.StoreConfiguration
	}
	return 0
}

func (op Apply) run(s *Session) *Failure {
	_, f := s.apply([]Apply{op})
	return f
}

func (op Apply) print(st *Story) {
	for i := range op.Entries {
		st.applied = op.At + i + 1
		if !op.IsSilent {
			st.addEntry(op.At + i)
		}
	}
}

// seriesAtStart returns the first operations, as far as each delivers one entry in the same way. Only a real log has
// configurations in a series.
func (s *Session) seriesAtStart(ops []Op) (series []Apply) {
	for _, op := range ops {
		next, _ := op.(Apply)
		if len(next.Entries) != 1 || next.Entries[0].IsConfiguration() && !s.IsReal {
			break
		}
		if series != nil && (next.Delivery != series[0].Delivery || next.Method(s.Machine) != series[0].Method(s.Machine)) {
			break
		}
		series = append(series, next)
	}
	return series
}

// pipeline runs such a series with few requests. The machine still gets one call for each entry.
func (s *Session) pipeline(series []Apply) *Failure {
	for len(series) > 0 {
		n, f := s.apply(series[:min(len(series), 1+s.window)])
		s.Done += n
		if f != nil {
			return f
		}

		// The process takes only as many as fit in a short time, and the others must be sent again.
		if n < len(series) || s.IsReal {
			s.window = 2 * n
		}
		series = series[n:]
	}
	return nil
}

// apply sends a series in one request, and returns how many of its operations have succeeded. The clock and the random
// numbers of a call follow from its first entry, so they stay the same when a shrinker removes others.
func (s *Session) apply(series []Apply) (int, *Failure) {
	first := series[0]
	if f := s.bootstrapBefore(first); f != nil {
		return 0, f
	}

	r := protocol.Request{Op: first.Method(s.Machine), Key: first.Entries[0].Index, Entries: first.Entries,
		View: s.View, KeepsResults: first.KeepsResults, CaptureAtOnce: first.CaptureAtOnce, Covers: s.Covers,
		CallsInvariants: first.CallsInvariants}
	if r.Op == 0 {
		return 1, nil
	}
	r.Following = make([]protocol.Entry, 0, len(series)-1)
	for _, op := range series[1:] {
		r.Following = append(r.Following, op.Entries...)
	}

	before, _ := s.host.process.LastDenial()
	out, f := s.call(r)
	if out == nil {
		f.At = first.At
		return 0, f
	}
	after, denied := s.host.process.LastDenial()
	if after == before {
		denied.Action = ""
	}

	for i, response := range append([]*protocol.Response{out}, out.Following...) {
		if f := s.addReplies(series[i], response, denied.Action); f != nil {
			f.At, f.Entries = series[i].At, series[i].Entries
			return i, f
		}
		denied.Action = ""
	}
	return 1 + len(out.Following), nil
}

// bootstrapBefore delivers Options.Bootstrap if op begins a log. No index moves, since entries may name earlier ones.
func (s *Session) bootstrapBefore(op Apply) *Failure {
	first := op.Entries[0]
	if s.Bootstrap == nil || op.At != 0 || first.IsConfiguration() || first.Index == 1 && !s.BootstrapsAtZero {
		return nil
	}

	s.Bootstrapped = true
	e := *s.Bootstrap
	e.Index, e.Term, e.AppendedAt = min(1, first.Index-1), 1, first.AppendedAt.Add(-time.Millisecond)
	return Apply{Entries: []protocol.Entry{e}, IsSilent: true}.run(s)
}

// addReplies records the response to op, or returns its failure.
func (s *Session) addReplies(op Apply, out *protocol.Response, denied string) *Failure {
	method := op.Method(s.Machine)
	if f := s.failureIn(method, out); f != nil || method == protocol.StoreConfiguration {
		return f
	}
	if len(out.Answers) != len(op.Entries) && out.Unreadable == "" {
		return newFailure(WrongReplyCount, method, fmt.Sprintf(
			"%d entries were answered with %d results: raft panics at that", len(op.Entries), len(out.Answers)))
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.clock.advance(op.Entries[len(op.Entries)-1].AppendedAt)
	s.current.lastOp, s.current.lastAt = method, op.At
	if op.IsSilent {
		return nil
	}

	for i := range op.Entries {
		reply := Reply{Kinds: out.Kinds, Blocks: out.Blocks, Denied: denied,
			IsRejected: slices.Contains(out.Kinds, probe.Rejected)}
		if out.Unreadable == "" {
			var err error
			if reply.Value, err = image.Decode(out.Answers[i]); err != nil {
				return newFailure(Unreadable, method, err.Error())
			}
			reply.IsRejected = reply.IsRejected || IsRejection(reply.Value)
		}
		if s.OnReply != nil {
			s.OnReply(op.Entries[i], reply)
		} else {
			s.Replies[op.At+i] = reply
		}
	}
	return nil
}
