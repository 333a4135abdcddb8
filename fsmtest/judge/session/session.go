package session

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// Op is an operation of a run.
type Op interface {
	run(*Session) *Failure
	print(*Story)
}

// Phase is a group of calls in which a source can vary. The zero value has all other calls.
type Phase int

const (
	InApply Phase = iota + 1
	InSnapshots
	InConstructor
)

var phases = map[protocol.Op]Phase{
	protocol.New:   InConstructor,
	protocol.Apply: InApply, protocol.ApplyBatch: InApply, protocol.StoreConfiguration: InApply,
	protocol.Snapshot: InSnapshots, protocol.Persist: InSnapshots, protocol.Restore: InSnapshots,
}

// PhaseOf returns the phase of a call.
func PhaseOf(op protocol.Op) Phase { return phases[methodOf(op)] }

// Environment is what a run varies inside the machine's process.
type Environment struct {
	// Variation applies to the calls of Phase, or to all calls with Options.IsReal.
	Variation protocol.Variation
	Phase     Phase
	// EndsAtRestore ends the variation after Restore, so that the last snapshot shows what that has done.
	EndsAtRestore bool
	// View is that of AppendedAt.
	View protocol.View
	// OtherInit is as in process.Config.
	OtherInit bool
	// WatchesChanges asks for a process that reports its changes of files. Later sessions may get that one too.
	WatchesChanges bool
}

// Options configure a Session. They may change between calls of Do.
type Options struct {
	Environment
	// Clock is the time before the first entry.
	Clock time.Time
	// Seed selects the random numbers of the constructor.
	Seed uint64

	// Limit applies to each call. The first of a process gets StartTime instead, since it waits for TestMain too.
	Limit     process.Limit
	StartTime time.Duration
	// OverlapTime is how long a call waits for a concurrent one, which an open snapshot may block.
	OverlapTime time.Duration

	// Isolated gives each machine a process of its own.
	Isolated bool
	// MinPipeline, unless it is 0, is the number of consecutive entries from which on several share a request. That is
	// much faster, but the end of the process does not show which of them has caused it.
	MinPipeline int
	// IsReal is set for the data of a real node. Snapshots are then in the Host's Files, and replies may be unreadable.
	IsReal bool

	// Bootstrap, unless it is nil, is the configuration that precedes a log that begins with a command. It gets
	// the index 1. If the command has that, it gets 0 with BootstrapsAtZero, and is otherwise left out.
	Bootstrap        *protocol.Entry
	BootstrapsAtZero bool

	// WatchesFiles asks for State.ChangedFiles, and Covers for Reply.Blocks.
	WatchesFiles, Covers bool
	// MayChangeEntries, which may be nil, reports whether a run goes on although the machine has changed Log.Data.
	MayChangeEntries func() bool
	// SkippedResults has the methods whose results Getters does not check.
	SkippedResults []string

	// OnReply, unless it is nil, gets each reply in place of Outcome.Replies, so that they need not fit in memory.
	OnReply func(protocol.Entry, Reply)
	// OnDenied, unless it is nil, gets the last denial of each request that has had one.
	OnDenied func(protocol.Op, sandbox.Denial)
	// OnTiming, unless it is nil, gets each answered request. Overlapping calls report concurrently.
	OnTiming func(Timing)
}

// Outcome is what a Session has observed so far.
type Outcome struct {
	// Machine describes the newest machine.
	Machine protocol.Machine
	// Done counts the operations that have succeeded.
	Done int
	// Replies has the replies by Apply.At.
	Replies map[int]Reply
	// States has the result of each Capture. Cut and End are the images at those two points, or nil.
	States   []State
	Cut, End *image.Image
	// Final is the result of FinalSnapshot. Even an empty one is not nil, which stands for none.
	Final []byte
	// Sites has the places that have read a source.
	Sites map[Phase][]protocol.Site
	// Interruptions has the result of each Interrupt.
	Interruptions []Interruption

	// Unanswered has the calls that have got no response. If calls overlap, Do returns only one of them.
	Unanswered []*Failure
	// Denied is an action that the sandbox has denied during a method of the machine, and DeniedEver one at any time.
	Denied, DeniedEver string
	// DeniedAfterInit is like DeniedEver, without those in package initialization and TestMain.
	DeniedAfterInit string
	// Isolation says why a machine could not share its process, or is "".
	Isolation string
	// Bootstrapped is set if a machine has got Options.Bootstrap.
	Bootstrapped bool
	// WasBlocked is set if a call has waited for an open snapshot.
	WasBlocked bool
	// CleanupFailed is set if a cleanup of a machine has panicked, crashed or hung.
	CleanupFailed bool

	process *process.Process
}

// Session is one run. It has one machine at a time, and all of them have the same folder.
type Session struct {
	Options
	Outcome
	ctx  context.Context
	host *Host
	// saved is the last snapshot that was written for a Restore.
	saved []byte
	// isStored is set once a Snapshot has closed its sink, so that it outlasts a crash.
	isStored bool
	// downtime is the time that all starts of Recover have taken. The flags say which calls see it.
	downtime                      time.Duration
	isRecovering, repeatsSnapshot bool
	// window limits the entries that follow the first in a request.
	window int

	mu      sync.Mutex // guards the rest, and Outcome, while calls overlap
	clock   clock
	current *instance
}

// New returns a Session without a machine. Open must precede any call of one.
func New(ctx context.Context, h *Host, o Options) *Session {
	s := &Session{Options: o, ctx: ctx, host: h,
		Replies: map[int]Reply{}, Sites: map[Phase][]protocol.Site{}}
	if !o.IsReal { // real entries may be large
		s.window = firstWindow
	}
	return s
}

// Do runs operations until one fails.
func (s *Session) Do(ops ...Op) *Failure {
	for len(ops) > 0 {
		series := s.seriesAtStart(ops)
		if s.MinPipeline > 0 && len(series) >= s.MinPipeline {
			if f := s.pipeline(series); f != nil {
				return f
			}
			ops = ops[len(series):]
			continue
		}

		n := max(1, len(series))
		for _, op := range ops[:n] {
			if f := op.run(s); f != nil {
				return f
			}
			s.Done++
		}
		ops = ops[n:]
	}
	return nil
}

// runParts is Do for the parts of one operation, which do not count in Outcome.Done.
func (s *Session) runParts(parts ...[]Op) *Failure {
	defer func(done int) { s.Done = done }(s.Done)
	return s.Do(slices.Concat(parts...)...)
}

// call makes one request. The response is nil if there is none.
func (s *Session) call(r protocol.Request) (*protocol.Response, *Failure) {
	s.setClock(&r)
	out, f := s.send(r, s.Limit)
	if f != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.Unanswered = append(s.Unanswered, f)
		return nil, f
	}
	return out, s.failureIn(r.Op, out)
}

// send adds the variation to a request, and records the sources and denials that it meets. It fails only if there is no
// response.
func (s *Session) send(r protocol.Request, limit process.Limit) (*protocol.Response, *Failure) {
	phase := PhaseOf(r.Op)
	if s.IsReal || phase == s.Phase && !(s.EndsAtRestore && s.current.isRestored.Load()) {
		r.Variation = s.Variation
	}
	r.IsReal = s.IsReal
	s.addDowntime(&r)

	before, _ := s.host.process.LastDenial()
	out, err := s.timedCall(r, limit)
	after, denied := s.host.process.LastDenial()

	s.mu.Lock()
	defer s.mu.Unlock()
	s.DeniedEver = cmp.Or(denied.Action, s.DeniedEver)
	if after > s.host.initDenials {
		s.DeniedAfterInit = denied.Action
	}
	if after > before && (phase == InApply || phase == InSnapshots) {
		s.Denied = denied.Action
	}
	if after > before && s.OnDenied != nil {
		s.OnDenied(r.Op, denied)
	}
	if err != nil {
		return nil, s.failureOfEnd(r, err)
	}

	for _, one := range append([]*protocol.Response{out}, out.Following...) {
		s.Sites[phase] = ordered.Add(s.Sites[phase], one.Sites...)
	}
	return out, nil
}
