package node

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
)

// A message's ID is its session and sequence number, which every round carries anyway. Replicas are asked to follow an ID before the
// message is sent (trace_route.go). Each then logs what it does with the message. While no ID is followed, each step costs an atomic load.

const (
	maxTraces = 256
	// traceTime is how long a replica waits for a message's result. After the result, traceLinger is left for the answer and for repeats.
	traceTime   = 5 * time.Minute
	traceLinger = 10 * time.Second
)

type messageID struct {
	session  fsm.SessionID
	sequence uint64
}

func (id messageID) String() string { return fmt.Sprintf("%d.%d", id.session, id.sequence) }

// traces are the messages that a node follows.
type traces struct {
	logger *slog.Logger
	active atomic.Bool // followed is not empty

	// mu guards followed and its values.
	mu       sync.Mutex
	followed map[messageID]*followed
}

type followed struct {
	end *time.Timer
	// pending names the message while it waits for other canisters.
	pending fsm.Ref
}

func newTraces(logger *slog.Logger) *traces {
	return &traces{logger: logger, followed: map[messageID]*followed{}}
}

func (t *traces) follow(id messageID) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f := t.followed[id]; f != nil {
		f.end.Reset(traceTime)
		return nil
	}
	if len(t.followed) == maxTraces {
		return refused(fmt.Errorf("%w: %d messages are being traced", errBusy, maxTraces))
	}
	t.active.Store(true)
	t.followed[id] = &followed{end: time.AfterFunc(traceTime, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.followed, id)
		t.active.Store(len(t.followed) > 0)
	})}
	return nil
}

func (t *traces) follows(id messageID) bool {
	if !t.active.Load() {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.followed[id] != nil
}

// log writes "trace ID STEP", which cluster trace looks for.
func (t *traces) log(id messageID, step string, args ...any) {
	t.logger.Info(fmt.Sprintf("trace %s %s", id, step), args...)
}

// received is told a message that came to the client port, and who sent it.
func (t *traces) received(m *fsm.Message, from string) {
	if id := (messageID{m.Session, m.Sequence}); t.follows(id) {
		t.log(id, "received", "from", from, "kind", m.Kind, "canister", m.Canister, "method", m.Method, "bytes", len(m.Arg))
	}
}

// answered is told how the leader has ended a request for a message.
func (t *traces) answered(id messageID, round fsm.RoundNumber, err error) {
	switch {
	case !t.follows(id):
	case err != nil:
		t.log(id, "failed", "outcome", OutcomeOf(err), "err", err)
	default:
		t.log(id, "answered", "round", uint64(round))
	}
}

// each calls found for the followed messages of a log entry, with mu held.
func (t *traces) each(entry *raft.Log, found func(id messageID, place int)) {
	if entry.Type != raft.LogCommand {
		return
	}
	round, err := fsm.DecodeRound(entry.Data)
	if err != nil {
		return // the state machine reports it
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for place, m := range round.Messages {
		if id := (messageID{m.Session, m.Sequence}); t.followed[id] != nil {
			found(id, place)
		}
	}
}

// applied is told every round with this replica's own results.
func (t *traces) applied(entry *raft.Log, round *fsm.RoundResult) {
	if !t.active.Load() {
		return
	}
	t.each(entry, func(id messageID, place int) {
		result, step := &round.Results[place], "applied"
		if result.Round != round.Round {
			step = "repeated"
		}
		t.resultLocked(id, step, round, result)
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range round.Completed {
		for id, f := range t.followed {
			if f.pending == c.Ref {
				t.resultLocked(id, "completed", round, &c.Result)
			}
		}
	}
}

// resultLocked logs a result. Of a reply it logs the hash, since logs travel further than the state.
func (t *traces) resultLocked(id messageID, step string, round *fsm.RoundResult, r *fsm.Result) {
	t.log(id, step, "round", uint64(round.Round), "status", r.Status, "fuel", r.Fuel,
		"reply", fmt.Sprintf("%.4x", sha256.Sum256(r.Reply)), "root", fmt.Sprintf("%.6x", round.Root[:]))
	f := t.followed[id]
	if f.pending = r.Ref; r.Status != fsm.StatusPending {
		f.end.Reset(traceLinger)
	}
}

// tracedLog tells of followed messages that reach the log.
type tracedLog struct {
	raft.LogStore
	traces *traces
}

// StoreLog implements raft.LogStore.
func (l *tracedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l *tracedLog) StoreLogs(entries []*raft.Log) error {
	if err := l.LogStore.StoreLogs(entries); err != nil || !l.traces.active.Load() {
		return err
	}
	for _, e := range entries {
		l.traces.each(e, func(id messageID, _ int) { l.traces.log(id, "stored", "index", e.Index, "term", e.Term) })
	}
	return nil
}

// WrapLog returns a log that reports when it stores a traced message.
func (t *traces) WrapLog(log raft.LogStore) raft.LogStore { return &tracedLog{log, t} }
