package outcall

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

// This file carries out the HTTP outcalls that wait in the replicated state.
//
//	leader ── asks each voter, itself too ──► send the request, run the transform, keep the result
//	   ◄────────────── results ──────────────────┘
//	   └── fsm.AgreeOnOutcall ──► one message in the log ──► the canister's callback
//
// The replicas agree outside the log. Every replica's response in the log would multiply its size, and keep data that
// no canister sees.
//
// # Invariants
//
//   - A replica sends a request only when a leader asks. A leader asks only after it has confirmed that its state is
//     current. So neither replaying a log nor catching up sends anything.
//   - A replica keeps its result until the outcall has ended, so a change of leader does not make it send the request
//     again. After a restart it may.
//   - A request that is not replicated, and is neither GET nor HEAD, is sent at most once: the leader first commits a
//     claim, a log message that marks the request as sent.
//   - The state machine ends every outcall at its deadline, whatever happens here.
//
// # Goroutines
//
// There are none while no outcall is pending. Otherwise there is one loop, and one goroutine for each request, each
// question to a peer and each proposal. Close waits for them.

// Machine is the part of *fsm.Machine that outcalls need.
type Machine interface {
	Outcalls(limit int) []fsm.Outcall
	Transform(fsm.Outcall, *fsm.HTTPResponse) (fsm.OutcallResult, error)
}

// Network carries a leader's questions to the other replicas. Questions and answers are lines of text.
type Network interface {
	AskOutcalls(to raft.ServerAddress, question []byte, timeout time.Duration) ([]byte, error)
	// AnswerOutcalls sets the handler for questions. It is called concurrently.
	AnswerOutcalls(func(question []byte) []byte)
}

// ServiceConfig connects a Service to its replica. Its functions are called concurrently.
type ServiceConfig struct {
	ID      string
	Machine Machine
	// Network is nil if the replica cannot ask others.
	Network Network
	// Send gets the response to a request.
	Send   func(context.Context, *fsm.HTTPRequest) (*fsm.HTTPResponse, error)
	Voters func() []string
	Leads  func() bool
	// Confirm returns nil if this replica leads and has applied everything that is committed.
	Confirm func(context.Context) error
	Propose func(context.Context, fsm.Message) (fsm.Status, error)
	Logger  *slog.Logger
}

// Service performs HTTP outcalls on one replica. It sends requests when a leader asks, and coordinates the outcalls
// while this replica leads.
type Service struct {
	ServiceConfig
	ctx    context.Context
	cancel context.CancelFunc
	wake   chan struct{} // capacity 1

	// mu guards the fields below, and additions to group.
	mu      sync.Mutex
	group   sync.WaitGroup
	started bool
	looping bool
	fetches map[fsm.CallKey]*fetch
}

// fetch is the HTTP request that this replica sends for one outcall, with its result.
type fetch struct {
	cancel context.CancelFunc
	result *fsm.OutcallResult // nil while it is under way
}

// NewService returns a service that does nothing until Start.
func NewService(c ServiceConfig) *Service {
	s := &Service{ServiceConfig: c, wake: make(chan struct{}, 1), fetches: map[fsm.CallKey]*fetch{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Start enables the service. The functions of its ServiceConfig must work from now on.
func (s *Service) Start() {
	s.mu.Lock()
	s.started = true
	s.mu.Unlock()
	if s.Network != nil {
		s.Network.AnswerOutcalls(s.serve)
	}
}

// Notice checks whether the state has pending outcalls, and if so starts or wakes the loop that handles them. Call it
// after each round, and periodically on a leader. It is quick.
func (s *Service) Notice() {
	if s.Machine == nil || s.Machine.Outcalls(1) == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.startLoopLocked()
	s.poke()
}

func (s *Service) startLoopLocked() {
	if s.started && !s.looping && s.ctx.Err() == nil {
		s.looping = true
		s.group.Go(s.loop)
	}
}

func (s *Service) poke() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Close cancels all requests, and waits for the goroutines or until ctx is done.
func (s *Service) Close(ctx context.Context) error {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	return ctxwait.Group(ctx, &s.group, "outcalls")
}

// serviceTick is the longest time that Service.loop waits between two passes.
const serviceTick = 20 * time.Millisecond

// loop runs while outcalls are pending.
func (s *Service) loop() {
	c := newCoordinator(s)
	for s.prune() {
		c.step()
		timer := time.NewTimer(serviceTick)
		select {
		case event := <-c.events:
			event()
		case <-s.wake:
		case <-timer.C:
		case <-s.ctx.Done():
		}
		timer.Stop()
	}
	close(c.ended)
}

// prune cancels and forgets this replica's HTTP requests for outcalls that are no longer pending. It reports whether
// any outcall is still pending, so that the loop must go on.
func (s *Service) prune() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	pending := s.Machine.Outcalls(math.MaxInt)
	for key, f := range s.fetches {
		if !slices.ContainsFunc(pending, func(o fsm.Outcall) bool { return o.Key == key }) {
			f.cancel()
			delete(s.fetches, key)
		}
	}
	s.looping = pending != nil && s.ctx.Err() == nil
	return s.looping
}

// question asks a replica for its result of one outcall.
type question struct {
	Key fsm.CallKey
	// Send makes the replica send the request, unless it has done so.
	Send bool
}

// report gives the leader a replica's result for one outcall, or says that the HTTP request is still under way. A
// replica that has not sent the request makes no report.
type report struct {
	Key fsm.CallKey
	// Result is nil while the request is under way.
	Result *fsm.OutcallResult
}

// maxReportBytes limits the total size of the results in one answer to the leader. Results that do not fit are reported
// as still under way.
const maxReportBytes = 4 << 20

// serve answers a leader's questions.
func (s *Service) serve(text []byte) []byte {
	var questions []question
	if json.Unmarshal(text, &questions) != nil {
		// The leader cannot decode this empty answer, and reports the error.
		return nil
	}
	text, _ = json.Marshal(s.answer(questions)) // these types always encode
	return text
}

func (s *Service) answer(questions []question) (reports []report) {
	s.mu.Lock()
	defer s.mu.Unlock()
	pending, size := s.Machine.Outcalls(math.MaxInt), 0
	for _, q := range questions {
		i := slices.IndexFunc(pending, func(o fsm.Outcall) bool { return o.Key == q.Key })
		if i >= 0 && q.Send && s.fetches[q.Key] == nil && s.ctx.Err() == nil {
			s.sendLocked(pending[i])
		}
		f := s.fetches[q.Key]
		if f == nil {
			continue
		}
		r := report{Key: q.Key}
		if f.result != nil && size+len(f.result.Reply) <= maxReportBytes {
			r.Result, size = f.result, size+len(f.result.Reply)
		}
		reports = append(reports, r)
	}
	return reports
}

func (s *Service) sendLocked(o fsm.Outcall) {
	ctx, cancel := context.WithCancel(s.ctx)
	f := &fetch{cancel: cancel}
	s.fetches[o.Key] = f
	// The loop discards the result once the outcall is no longer pending.
	s.startLoopLocked()
	s.group.Go(func() {
		result := s.carryOut(ctx, o)
		s.mu.Lock()
		defer s.mu.Unlock()
		// Record no result if the request was canceled here: that is not a failure of the server.
		if ctx.Err() == nil {
			f.result = &result
		}
		s.poke()
	})
}

func (s *Service) carryOut(ctx context.Context, o fsm.Outcall) fsm.OutcallResult {
	response, err := s.Send(ctx, o.Request)
	if err != nil {
		return fsm.FailedOutcall(err)
	}
	result, err := s.Machine.Transform(o, response)
	if err != nil {
		return fsm.FailedOutcall(fmt.Errorf("replica %s cannot run the transform: %w", s.ID, err))
	}
	return result
}
