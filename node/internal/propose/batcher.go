package propose

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node/batchdelay"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// proposer is the part of *raft.Raft that a Batcher uses.
type proposer interface {
	Apply(cmd []byte, timeout time.Duration) raft.ApplyFuture
}

// Config holds the limits of a batcher. All are required; node.Config documents them.
type Config struct {
	RoundMessages, RoundBytes, RoundsInFlight int
	QueueMessages, QueueBytes                 int
	RequestTimeout                            time.Duration
}

// Hooks connect a Batcher to its replica. All but Attest are optional.
type Hooks struct {
	Attest func() fsm.Attestation
	// Now returns the time for a new round; nil means time.Now.
	Now func() time.Time
	// Ended is called with the future of each finished round.
	Ended func(raft.ApplyFuture)
	// Await waits for the final result of a message that its own round left pending. Work returns the time until the
	// state machine needs a round even without messages, for a timer or queued calls; 0 means now.
	Await func(context.Context, fsm.Ref) (fsm.Answer, error)
	Work  func() time.Duration
	// Leads receives true or false whenever this replica gains or loses leadership. Only a leader polls Work. nil means
	// always leading.
	Leads <-chan bool
	// First returns a message that a new leader must propose before all others, in a round of its own. First is called
	// again after that round, until it returns false. Other messages wait meanwhile.
	First func(context.Context) (fsm.Message, bool)
	// FirstDue reports whether First has a new message to propose. A leader polls it, and calls First again if so.
	FirstDue func() bool
	// Bootstrapping reports whether Rules may be out of date, as before the cluster's first round. Messages wait
	// meanwhile.
	Bootstrapping func() bool
	// Rules returns the cluster's rule set, which never decreases. Messages that need a newer one are refused.
	Rules func() fsm.Rules
	// Entropy returns fresh entropy for a round. It is required if Rules is set.
	Entropy func() fsm.Entropy
	// ApplyTime returns how long the newest round took to apply.
	ApplyTime func() time.Duration
}

// Batcher groups messages into rounds. It proposes a round whenever fewer than Config.RoundsInFlight are in flight,
// with all queued messages that fit the limits and roundBudget. A lone message is proposed at once. Under load rounds
// grow, and may wait briefly for more messages (package batchdelay). If the queue is empty but the state machine has
// work, it proposes empty rounds, one at a time.
type Batcher struct {
	hooks   Hooks
	cfg     Config
	raft    proposer
	metrics *telemetry.Metrics

	wake   chan struct{} // capacity 1
	quit   chan struct{}
	ctx    context.Context
	cancel context.CancelFunc // called when quit is closed
	rounds sync.WaitGroup     // the loop and the rounds in flight

	// rules caches the newest rule set that Hooks.Rules has returned.
	rules atomic.Uint64

	// mu guards the fields below.
	mu       sync.Mutex
	queue    []*Proposal
	waiting  int
	bytes    int
	inFlight int
	held     int // running goroutines of Batcher.begin; while there is one, no client message is proposed
	closed   error
	pace     batchdelay.Pace
	costs    methodCosts
	wanted   bool // Advance has asked for a round
	// retryAt is the earliest time for another empty round after one has failed. Without it the batcher would spin
	// while Raft refuses rounds during a leadership transfer.
	retryAt time.Time
	wasSlow bool // the newest round had a message that exceeds roundBudget
}

// NewBatcher returns a Batcher that proposes to r after Start.
func NewBatcher(cfg Config, r proposer, m *telemetry.Metrics, hooks Hooks) *Batcher {
	if hooks.Now == nil {
		hooks.Now = time.Now
	}
	if hooks.ApplyTime == nil {
		hooks.ApplyTime = func() time.Duration { return 0 }
	}
	b := &Batcher{hooks: hooks, cfg: cfg, raft: r, metrics: m, wake: make(chan struct{}, 1), quit: make(chan struct{})}
	b.costs = methodCosts{}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	return b
}

// Start starts the loop that proposes rounds.
func (b *Batcher) Start() { b.rounds.Go(b.run) }

// Submit puts a message into a round and waits for its result. Every error carries an outcome (see package wire), which
// says whether the message may have run.
func (b *Batcher) Submit(ctx context.Context, message fsm.Message) (wire.Answer, error) {
	p := newProposal(message)
	if err := b.enqueue(p); err != nil {
		return wire.Answer{}, err
	}
	return p.Wait(ctx)
}

// SubmitOrdered queues a message without waiting. It runs after all messages that SubmitOrdered queued before.
func (b *Batcher) SubmitOrdered(message fsm.Message) (*Proposal, error) {
	p := newProposal(message)
	p.ordered = true
	return p, b.enqueue(p)
}

// operatorReserve is how many more messages a full queue accepts if they open a session, stop a canister or change
// limits, so that an operator can still deal with the overload.
const operatorReserve = 16

func (b *Batcher) enqueue(p *Proposal) error {
	if err := b.checkRules(&p.message); err != nil {
		return err
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed != nil {
		return wire.Refused(b.closed)
	}

	reserve := 0
	if k := p.message.Kind; k == fsm.KindOpenSession || k == fsm.KindStop || k == fsm.KindLimits {
		reserve = operatorReserve
	}
	tooMany := b.waiting+1 > b.cfg.QueueMessages+reserve
	tooLarge := b.bytes+p.size > b.cfg.QueueBytes+reserve*fsm.MinLimitsBytes
	if tooMany || tooLarge {
		return wire.Refused(fmt.Errorf("%w: %d messages of %d bytes wait, at most %d of %d may", wire.ErrBusy,
			b.waiting, b.bytes, b.cfg.QueueMessages, b.cfg.QueueBytes))
	}

	p.batcher = b
	b.queue = append(b.queue, p)
	b.waiting++
	b.bytes += p.size
	b.poke()
	return nil
}

// withdraw removes a proposal from the queue. It returns false if the proposal has already left it.
func (b *Batcher) withdraw(p *Proposal) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p.left {
		return false
	}
	b.leaveLocked(p)
	return true
}

// leaveLocked stops counting p as queued. p stays in b.queue until takeLocked compacts it.
func (b *Batcher) leaveLocked(p *Proposal) {
	p.left = true
	b.waiting--
	b.bytes -= p.size
}

func (b *Batcher) poke() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// Intervals at which a leader checks whether the state machine needs a round without messages. The leader checks when
// the next timer is due, and at least every PollInterval, since clocks jump and earlier leaders leave work behind. It
// uses RetryInterval while a round is in flight or after a refusal.
const (
	PollInterval  = 100 * time.Millisecond
	RetryInterval = 20 * time.Millisecond
)

// run is the batcher's loop. Whenever it is woken, it proposes all rounds that are due.
func (b *Batcher) run() {
	look := time.NewTimer(RetryInterval)
	defer look.Stop()

	leads := b.hooks.Leads == nil
	for {
		select {
		case <-b.wake:
		case <-look.C:
			if leads && b.hooks.FirstDue != nil && !b.isHeld() && b.hooks.FirstDue() {
				b.begin()
			}
		case leads = <-b.hooks.Leads:
			if leads && b.hooks.First != nil {
				b.begin()
			}
		case <-b.quit:
			return
		}

		batch, wait := b.nextBatch()
		for ; wait == 0; batch, wait = b.nextBatch() {
			b.propose(batch)
		}

		// A deposed leader also needs the timer while it has messages: they wait for a round that Raft will refuse.
		look.Stop()
		if leads || b.Queued() > 0 {
			look.Reset(wait)
		}
	}
}

// begin proposes, in the background, the messages that Hooks.First returns, each in a round of its own. Queued messages
// wait until First has no more.
func (b *Batcher) begin() {
	b.mu.Lock()
	b.held++
	b.mu.Unlock()

	b.rounds.Go(func() {
		for message, needed := b.hooks.First(b.ctx); needed; message, needed = b.hooks.First(b.ctx) {
			p := &Proposal{message: message, left: true, done: make(chan proposalResult, 1)}
			b.mu.Lock()
			b.inFlight++
			b.mu.Unlock()

			b.propose([]*Proposal{p})
			<-p.done
		}

		b.mu.Lock()
		b.held--
		b.mu.Unlock()
		b.poke()
	})
}

// Advance asks for a round, which is empty if no message waits. It brings the state's time up to date.
func (b *Batcher) Advance() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wanted = true
	b.poke()
}

// HasRoundInFlight reports whether a proposed round has not yet ended.
func (b *Batcher) HasRoundInFlight() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.inFlight > 0
}

// Queued returns the number of messages that wait for a round.
func (b *Batcher) Queued() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiting
}

// isHeld reports whether queued messages must wait for those from Hooks.First; see begin.
func (b *Batcher) isHeld() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.held > 0
}

// nextBatch returns the next round's messages and a wait of 0, and counts that round as in flight. The round may be
// empty. If no round is due, wait is the time until the caller should try again.
func (b *Batcher) nextBatch() (batch []*Proposal, wait time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()

	blocked := b.closed != nil || b.held > 0 || b.inFlight >= b.cfg.RoundsInFlight
	if blocked || b.hooks.Bootstrapping != nil && b.hooks.Bootstrapping() {
		return nil, RetryInterval
	}
	if b.waiting == 0 {
		return nil, b.nextEmptyRoundLocked()
	}

	// The clients of the last round may be about to send again. Waiting for them saves a round.
	hasRoom := b.waiting < b.cfg.RoundMessages && b.bytes < b.cfg.RoundBytes
	if b.cfg.RoundsInFlight == 1 && hasRoom {
		if wait := b.pace.Wait(time.Now(), b.waiting); wait > 0 {
			return nil, wait
		}
	}

	// After a round with a slow message, take only quick messages, so that slow ones cannot starve them.
	batch, size := b.takeLocked(!b.wasSlow)
	if len(batch) == 0 {
		batch, size = b.takeLocked(true)
	}

	b.inFlight++
	b.wanted = false
	b.metrics.RoundMessages.Observe(float64(len(batch)))
	b.metrics.RoundBytes.Observe(float64(size))
	return batch, 0
}

// nextEmptyRoundLocked is nextBatch for an empty queue. It returns 0 if a round without messages is due, and counts
// that round as in flight.
func (b *Batcher) nextEmptyRoundLocked() (wait time.Duration) {
	if b.inFlight > 0 || b.hooks.Work == nil {
		return RetryInterval
	}
	if wait := time.Until(b.retryAt); wait > 0 {
		return wait
	}
	if wait := b.hooks.Work(); wait > 0 && !b.wanted {
		return min(wait, PollInterval)
	}

	b.wanted = false
	b.inFlight++
	return 0
}

// takeLocked removes one round's messages from the queue, and returns them with their size in bytes. Unless allowSlow
// is set, messages that are expected to run slowly stay queued.
func (b *Batcher) takeLocked(allowSlow bool) (batch []*Proposal, size int) {
	filter := roundFilter{costs: b.costs, allowSlow: allowSlow}
	for _, p := range b.queue {
		if p.left || !filter.admit(p) {
			continue
		}

		// The first message always fits, or one larger than RoundBytes would block the queue.
		tooLarge := len(batch) > 0 && size+p.size > b.cfg.RoundBytes
		if len(batch) == b.cfg.RoundMessages || tooLarge {
			break
		}
		b.leaveLocked(p)
		size += p.size
		batch = append(batch, p)
	}

	b.queue = slices.DeleteFunc(b.queue, func(p *Proposal) bool { return p.left })
	b.wasSlow = filter.slow
	return batch, size
}

// propose submits a round to Raft, which may block, and waits for the result on a new goroutine.
func (b *Batcher) propose(batch []*Proposal) {
	round := fsm.Round{
		Time: b.hooks.Now().UnixNano(), Attested: b.hooks.Attest(), Messages: make([]fsm.Message, len(batch)),
	}
	for i, p := range batch {
		round.Messages[i] = p.message
	}
	if b.hooks.Rules != nil && b.hasRules(fsm.EntropyRules) {
		round.Entropy = b.hooks.Entropy()
	}
	data, err := round.Encode()
	if err != nil {
		b.finish(batch, nil, wire.Refused(err))
		return
	}

	// Apply is called here and not on the new goroutine, so that rounds enter the log in their order.
	start := time.Now()
	future := b.raft.Apply(data, b.cfg.RequestTimeout)
	b.rounds.Go(func() {
		result, err := awaitRound(future)
		if err == nil {
			b.metrics.CommitSeconds.Observe(time.Since(start).Seconds())
		}
		if b.hooks.Ended != nil {
			b.hooks.Ended(future)
		}
		b.finish(batch, result, err)
	})
}

// awaitRound waits for the end of a proposed round. An error of the state machine arrives as raft's response.
func awaitRound(future raft.ApplyFuture) (*fsm.RoundResult, error) {
	if err := future.Error(); err != nil {
		return nil, wire.Classify(err)
	}
	switch response := future.Response().(type) {
	case *fsm.RoundResult:
		return response, nil
	case error:
		return nil, wire.Unknown(response)
	default:
		panic(fmt.Sprintf("state machine answered a round with a %T", response))
	}
}

// finish delivers each sender's result and frees the round's slot.
func (b *Batcher) finish(batch []*Proposal, result *fsm.RoundResult, err error) {
	if err == nil && len(result.Results) != len(batch) {
		panic(fmt.Sprintf("round of %d messages has %d results", len(batch), len(result.Results)))
	}

	// Record the round's end before any client learns of it, so that the pace counts their next messages as new
	// arrivals.
	b.mu.Lock()
	b.pace.Ended(time.Now(), len(batch), b.waiting)
	if err == nil {
		b.costs.learn(batch, result, b.hooks.ApplyTime())
	}
	b.mu.Unlock()

	for i, p := range batch {
		if err != nil {
			p.done <- proposalResult{err: err}
			continue
		}
		p.done <- proposalResult{
			answer: wire.Answer{Result: result.Results[i], Index: result.Index, Time: result.Time, Root: result.Root,
				Duplicate: result.Results[i].Round < result.Round},
		}
	}

	b.mu.Lock()
	b.inFlight--
	if err != nil && len(batch) == 0 {
		b.retryAt = time.Now().Add(RetryInterval)
	}
	b.mu.Unlock()
	b.poke()
}

// Close refuses queued and future messages with reason, and waits for the rounds in flight or until ctx is done. Raft
// must still be running.
func (b *Batcher) Close(ctx context.Context, reason error) error {
	b.mu.Lock()
	if b.closed == nil {
		b.closed = reason
		close(b.quit)
		b.cancel()
	}
	for _, p := range b.queue {
		if !p.left {
			b.leaveLocked(p)
			p.done <- proposalResult{err: wire.Refused(reason)}
		}
	}
	b.queue = nil
	b.mu.Unlock()
	return ctxwait.Group(ctx, &b.rounds, "rounds in flight")
}
