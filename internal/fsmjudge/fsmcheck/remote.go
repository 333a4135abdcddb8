package fsmcheck

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/probe"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/process"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
)

// remote is a raft.FSM whose methods run in a machine's process. Where the machine panics, it panics with a *failure.
// The result of Apply is an image.
type remote struct {
	runner  *runner
	run     *result
	process *process.Process
	facts   protocol.Machine
	// files has the plain files of the new machine, if the run watches them.
	files map[string]int64
	// isBroken is set after a panic or the end of the process, and isPersisting during Persist.
	isBroken, isPersisting atomic.Bool
	// snapshots counts the calls of Snapshot since the newest entry.
	snapshots int
	// hasSnapshot is set from Snapshot to Release.
	hasSnapshot atomic.Bool
	// isRestored is set once Restore has returned.
	isRestored bool
	// hasCalledProperty is set once a property may have written.
	hasCalledProperty bool
	// upcoming has the entries that may be sent early, and ahead the responses to those that were.
	upcoming []entry
	ahead    []*protocol.Response
}

// batchingRemote and configuredRemote add the optional methods. Raft never calls StoreConfiguration on a machine that
// has ApplyBatch.
type (
	batchingRemote   struct{ *remote }
	configuredRemote struct{ *remote }
)

func (m *remote) withMethods() raft.FSM {
	switch {
	case m.facts.IsBatching:
		return batchingRemote{m}
	case m.facts.StoresConfiguration:
		return configuredRemote{m}
	}
	return m
}

// phases has the phase of each call whose sources can vary.
var phases = map[protocol.Op]phase{
	protocol.New:   inConstructor,
	protocol.Apply: inApply, protocol.ApplyBatch: inApply, protocol.StoreConfiguration: inApply,
	protocol.Snapshot: inSnapshots, protocol.Persist: inSnapshots, protocol.Resume: inSnapshots,
	protocol.Restore: inSnapshots,
}

// send makes one request with the run's variation, and adds the sources and denials that it has met to the run.
func (m *remote) send(r protocol.Request, limit process.Limit) (*protocol.Response, error) {
	in, varies := phases[r.Op]
	if how := m.run.settings; varies && in == how.phase && !(how.endsAtRestore && m.isRestored) {
		r.Variation = m.run.settings.variation
	}

	before, _ := m.process.Denials()
	out, err := m.process.Call(r, limit)
	after, denied := m.process.Denials()
	if _, hasEnded := errors.AsType[*process.Ended](err); err != nil && !hasEnded {
		m.runner.lose(&loss{err: err})
	}
	if err != nil || out.Panic != "" {
		m.isBroken.Store(true)
	}

	m.run.mu.Lock()
	defer m.run.mu.Unlock()
	m.run.deniedEver = cmp.Or(denied, m.run.deniedEver)
	if after > before && varies && in != inConstructor {
		m.run.denied = denied
	}
	if err == nil && varies {
		for _, one := range append([]*protocol.Response{out}, out.Following...) {
			m.run.sites[in] = appendNew(m.run.sites[in], one.Sites...)
		}
	}
	return out, err
}

func appendNew[T comparable](list []T, items ...T) []T {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}

// call is like send, but panics with a *failure unless the method has returned.
func (m *remote) call(r protocol.Request) *protocol.Response {
	if m.runner.isOverdue() {
		panic(&failure{text: "the log is lost"})
	}
	m.setClock(&r)

	out, err := m.exchange(r)
	switch {
	case err != nil:
		panic(m.failureOfEnd(r, err))
	case out.Unreadable != "":
		m.runner.lose(&loss{reason: "the machine could not be read: " + out.Unreadable +
			". //lockstep:local can leave out a field or a type"})
		panic(&failure{text: out.Unreadable})
	case out.Panic != "":
		m.isBroken.Store(true)
		panic(&failure{method: out.Property, text: out.Panic, stack: out.Stack,
			cause: cause{function: out.Function, isRuntimeError: out.IsRuntimeError,
				unsetField: m.runner.program.UnsetField(out)}})
	case out.ChangesEntry && !m.runner.ledger.options.Accepted.Accepts(changedEntry): // else the run goes on
		panic(failureOfChange(r.Op == protocol.Capture))
	}
	return out
}

func errorOf(out *protocol.Response) error {
	if out.Error == "" {
		return nil
	}
	return errors.New(out.Error)
}

// Apply implements raft.FSM.
func (m *remote) Apply(l *raft.Log) any { return m.apply(protocol.Apply, []*raft.Log{l})[0] }

// ApplyBatch implements raft.BatchingFSM.
func (m batchingRemote) ApplyBatch(logs []*raft.Log) []any { return m.apply(protocol.ApplyBatch, logs) }

// StoreConfiguration implements raft.ConfigurationStore.
func (m configuredRemote) StoreConfiguration(index uint64, members raft.Configuration) {
	m.call(protocol.Request{Op: protocol.StoreConfiguration, Key: index,
		Entries: []protocol.Entry{{Index: index, Members: membersOf(members)}}})
}

// ProtocolEntry returns an entry as a machine's process takes it. A configuration must be valid.
func ProtocolEntry(l *raft.Log) protocol.Entry {
	e := protocol.Entry{Index: l.Index, Term: l.Term, Data: l.Data, Extensions: l.Extensions, AppendedAt: l.AppendedAt}
	if l.Type == raft.LogConfiguration {
		e.Members = membersOf(raft.DecodeConfiguration(l.Data))
	}
	return e
}

func membersOf(c raft.Configuration) []byte {
	text, _ := json.Marshal(c) // its fields always marshal
	return text
}

// apply gives entries to the machine. Its clock and its random numbers follow from the first entry, so they stay the
// same when a shrinker removes others.
func (m *remote) apply(op protocol.Op, logs []*raft.Log) (answers []any) {
	r := protocol.Request{Op: op, Now: logs[0].AppendedAt, Key: logs[0].Index,
		View: m.run.settings.view, KeepsResults: m.run.settings.lends,
		CaptureAtOnce: slices.Contains(m.run.eagerAt, logs[len(logs)-1].Index)}
	for _, l := range logs {
		r.Entries = append(r.Entries, ProtocolEntry(l))
	}

	denials := m.denials()
	out := m.call(r)
	for _, a := range out.Answers {
		answers = append(answers, m.decode(a))
	}

	if len(logs) == 1 && len(answers) == 1 {
		failed := slices.Contains(out.Kinds, probe.Rejected) || session.IsRejection(answers[0].(*image.Image))
		applied := application{kinds: out.Kinds, failed: failed}
		if n, last := m.process.Denials(); n > denials {
			applied.denied = last
		}

		m.run.mu.Lock()
		m.run.applied[logs[0].Index] = applied
		m.run.mu.Unlock()
	}
	m.judgeProperties(protocol.Invariants)
	m.reviewLoans()
	return answers
}

func (m *remote) denials() (n int) {
	if m.process != nil {
		n, _ = m.process.Denials()
	}
	return n
}

func (rn *runner) imageOfAnswer(answer any) *image.Image { return answer.(*image.Image) }

func (m *remote) decode(data []byte) *image.Image {
	decoded, err := image.Decode(data)
	if err != nil {
		m.runner.lose(&loss{reason: "the machine could not be read: " + err.Error()})
		panic(&failure{text: err.Error()})
	}
	return decoded
}

// Restore implements raft.FSM.
func (m *remote) Restore(reader io.ReadCloser) error {
	from := reader.(*source)
	out := m.call(protocol.Request{Op: protocol.Restore, Data: from.left, MaxRead: from.maxRead})
	m.isRestored = true
	from.left = from.left[len(from.left)-min(out.Unread, len(from.left)):]
	if out.Error == "" {
		m.judgeProperties(protocol.Invariants)
	}
	return errorOf(out)
}

// captureState returns an image of the machine and the package variables, or nil after a failure.
func (r *replica) captureState() (state *image.Image) {
	r.callFSM("Capture", -1, func() error {
		state = r.runner.current.capture()
		return nil
	})
	return state
}

func (m *remote) capture() *image.Image {
	m.judgeProperties(protocol.AtRest)
	if m.run.settings.judgesCaptures {
		m.callProperties(protocol.Invariants)
		m.callProperties(protocol.AtRest)
	}
	return m.readState()
}

func (m *remote) readState() *image.Image {
	state := m.call(protocol.Request{Op: protocol.Capture}).State

	var surveys []image.Survey
	_ = json.Unmarshal(state.Surveys, &surveys) // the same build has written it
	m.run.marked = 0
	local := localSums{}
	for _, survey := range surveys {
		m.run.marked = image.Mix(m.run.marked, survey.MarkedSum)
		for name, sum := range survey.MarkedSums {
			local[name] += sum
		}
		mergeSurvey(&m.runner.survey, survey)
	}
	m.noteLocal(local)
	if m.files != nil && !maps.Equal(m.files, image.PlainFiles([]string{m.runner.folder()})) {
		m.runner.survey.Files = true
	}

	// Parts without a name add nothing to a path.
	variables := m.decode(state.Variables)
	return image.Join(append([]image.Part{{Image: m.decode(state.Image)}}, variables.Parts...))
}

func mergeSurvey(into *image.Survey, s image.Survey) {
	into.Skipped = appendNew(into.Skipped, s.Skipped...)
	into.Read = appendNew(into.Read, s.Read...)
	into.Layouts = appendNew(into.Layouts, s.Layouts...)
	into.Marked = appendNew(into.Marked, s.Marked...)
	into.Database = into.Database || s.Database
	into.Store = into.Store || s.Store
	into.Files = into.Files || s.Files
	into.SQL = into.SQL || s.SQL
}
