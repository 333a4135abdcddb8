package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/gather"
)

// proposal is a message that waits for its result.
type proposal struct {
	batcher *batcher // set when the proposal is queued
	message fsm.Message
	size    int
	done    chan proposalResult // holds one
	// ordered proposals, which come over streams, do not overtake each other.
	ordered bool
	// left is set under the batcher's lock when the proposal has left the queue: into a round, or given up.
	left bool
}

func newProposal(message fsm.Message) *proposal {
	return &proposal{message: message, size: message.Size(), done: make(chan proposalResult, 1)}
}

type proposalResult struct {
	answer Answer
	err    error
}

// proposer is the part of raft that takes rounds.
type proposer interface {
	Apply(cmd []byte, timeout time.Duration) raft.ApplyFuture
}

// batcherConfig holds the limits of a batcher. All are required; node.Config documents them.
type batcherConfig struct {
	RoundMessages, RoundBytes, RoundsInFlight int
	QueueMessages, QueueBytes                 int
	RequestTimeout                            time.Duration
}

// batcherHooks are what a batcher asks and tells others. But for attest, each may be nil.
type batcherHooks struct {
	attest func() fsm.Attestation
	// now gives a round its time; nil is time.Now.
	now func() time.Time
	// ended is told each round that has ended; nil tells nobody.
	ended func(raft.ApplyFuture)
	// await waits for a message that is pending, work tells how long it is until a round without messages has something to do, 0 if it has
	// now; nil for neither.
	await func(context.Context, fsm.Ref) (fsm.Answer, error)
	work  func() time.Duration
	// leads tells when this replica begins to lead and when it ends: only a leader looks for work by itself. nil: it always leads.
	leads <-chan bool
	// first gives the message that must leave before all others when this replica begins to lead, alone in its round; false for none. It is asked
	// again when that round has ended. Messages wait meanwhile. nil: there never is one.
	first func(context.Context) (fsm.Message, bool)
	// again reports whether first has something to say later on; nil: it has not.
	again func() bool
	// early reports whether the cluster has had no first round yet; nil: it has.
	early func() bool
	// applyTime returns how long the newest round took to apply.
	applyTime func() time.Duration
}

// batcher gathers messages into rounds. A round leaves as soon as fewer than Config.RoundsInFlight are on their way, and
// takes all that waits, up to the limits and roundBudget: alone, a message leaves at once; under load the rounds grow, and may wait a moment for more (package gather).
// While no message waits but the state machine has work, a round without messages leaves whenever none is on its way.
type batcher struct {
	hooks   batcherHooks
	cfg     batcherConfig
	raft    proposer
	metrics *metrics

	wake   chan struct{} // holds one
	quit   chan struct{}
	life   context.Context
	end    context.CancelFunc // of life, together with quit
	rounds sync.WaitGroup     // the loop and the rounds in flight

	// mu guards the fields below.
	mu       sync.Mutex
	queue    []*proposal
	waiting  int
	bytes    int
	inFlight int
	held     int // calls of first that have not ended
	closed   error
	pace     gather.Pace
	costs    methodCosts
	wasSlow  bool // the newest round had a message that exceeds roundBudget
}

func newBatcher(cfg batcherConfig, r proposer, m *metrics, hooks batcherHooks) *batcher {
	if hooks.now == nil {
		hooks.now = time.Now
	}
	if hooks.applyTime == nil {
		hooks.applyTime = func() time.Duration { return 0 }
	}
	b := &batcher{hooks: hooks, cfg: cfg, raft: r, metrics: m, wake: make(chan struct{}, 1), quit: make(chan struct{})}
	b.costs = methodCosts{}
	b.life, b.end = context.WithCancel(context.Background())
	return b
}

func (b *batcher) start() { b.rounds.Go(b.run) }

// submit puts a message into a round and waits for its result. Every error has an outcome.
func (b *batcher) submit(ctx context.Context, message fsm.Message) (Answer, error) {
	p := newProposal(message)
	if err := b.enqueue(p); err != nil {
		return Answer{}, err
	}
	return p.Wait(ctx)
}

// enter queues a message, which will run after all messages that entered before it.
func (b *batcher) enter(message fsm.Message) (*proposal, error) {
	p := newProposal(message)
	p.ordered = true
	return p, b.enqueue(p)
}

// Wait waits for the result of a message that has entered.
func (p *proposal) Wait(ctx context.Context) (Answer, error) {
	b := p.batcher
	select {
	case r := <-p.done:
		return b.finalAnswer(ctx, r)
	case <-ctx.Done():
	}
	if b.giveUp(p) {
		return Answer{}, refused(fmt.Errorf("gave up before the message left in a round: %w", context.Cause(ctx)))
	}
	select {
	case r := <-p.done: // it came at the same time
		return b.finalAnswer(ctx, r)
	default:
		return Answer{}, unknown(fmt.Errorf("gave up while the message was on its way to the other replicas: %w", context.Cause(ctx)))
	}
}

// finalAnswer waits for the end of a message whose canister waits for others.
func (b *batcher) finalAnswer(ctx context.Context, r proposalResult) (Answer, error) {
	if r.err != nil || r.answer.Status != fsm.StatusPending || b.hooks.await == nil {
		return r.answer, r.err
	}
	b.poke()
	answer, err := b.hooks.await(ctx, r.answer.Ref)
	if err != nil {
		return Answer{}, unknown(fmt.Errorf("the message ran in round %d and its canister waits for others: %w", r.answer.Ref.Round, err))
	}
	return Answer{Result: answer.Result, Index: answer.Index, Time: answer.Time, Root: answer.Root}, nil
}

// operatorReserve is the room in a full queue for the messages that stop or limit a canister.
const operatorReserve = 16

func (b *batcher) enqueue(p *proposal) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed != nil {
		return refused(b.closed)
	}
	reserve := 0
	if k := p.message.Kind; k == fsm.KindOpenSession || k == fsm.KindStop || k == fsm.KindLimits {
		reserve = operatorReserve
	}
	if b.waiting+1 > b.cfg.QueueMessages+reserve || b.bytes+p.size > b.cfg.QueueBytes+reserve*fsm.MinLimitsBytes {
		return refused(fmt.Errorf("%w: %d messages of %d bytes wait, at most %d of %d may", errBusy,
			b.waiting, b.bytes, b.cfg.QueueMessages, b.cfg.QueueBytes))
	}
	p.batcher = b
	b.queue = append(b.queue, p)
	b.waiting++
	b.bytes += p.size
	b.poke()
	return nil
}

// giveUp takes a proposal out of the queue; false means that it has left in a round.
func (b *batcher) giveUp(p *proposal) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p.left {
		return false
	}
	b.leaveLocked(p)
	return true
}

func (b *batcher) leaveLocked(p *proposal) {
	p.left = true
	b.waiting--
	b.bytes -= p.size
}

func (b *batcher) poke() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// A leader's batcher looks by itself whether there is work: when the next timer is due, at the latest after lookAtMost, as clocks
// are set and work is left over from leaders before, and after lookAgain while a round is on its way or was refused.
const (
	lookAtMost = 100 * time.Millisecond
	lookAgain  = 20 * time.Millisecond
)

func (b *batcher) run() {
	look := time.NewTimer(lookAgain)
	defer look.Stop()
	leads := b.hooks.leads == nil
	for {
		select {
		case <-b.wake:
		case <-look.C:
			if leads && b.hooks.again != nil && !b.isHeld() && b.hooks.again() {
				b.begin()
			}
		case leads = <-b.hooks.leads:
			if leads && b.hooks.first != nil {
				b.begin()
			}
		case <-b.quit:
			return
		}
		batch, wait := b.cut()
		for ; wait == 0; batch, wait = b.cut() {
			b.propose(batch)
		}
		if look.Stop(); leads {
			look.Reset(wait)
		}
	}
}

// begin holds all messages back until the first one of this leader has been applied, or has failed: then it leads no more.
func (b *batcher) begin() {
	b.mu.Lock()
	b.held++
	b.mu.Unlock()
	b.rounds.Go(func() {
		for message, needed := b.hooks.first(b.life); needed; message, needed = b.hooks.first(b.life) {
			p := &proposal{message: message, left: true, done: make(chan proposalResult, 1)}
			b.mu.Lock()
			b.inFlight++
			b.mu.Unlock()
			b.propose([]*proposal{p})
			<-p.done
		}
		b.mu.Lock()
		b.held--
		b.mu.Unlock()
		b.poke()
	})
}

// Queued returns the number of messages that wait for a round.
func (b *batcher) Queued() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiting
}

// isHeld reports whether first is being asked.
func (b *batcher) isHeld() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.held > 0
}

// cut takes the next round's messages; wait is when to look again, while enough rounds are in flight or there is nothing to do, and 0 if
// the round is to leave.
func (b *batcher) cut() (batch []*proposal, wait time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.closed != nil || b.held > 0 || b.inFlight >= b.cfg.RoundsInFlight || b.hooks.early != nil && b.hooks.early():
		return nil, lookAgain
	case b.waiting == 0:
		if b.inFlight > 0 || b.hooks.work == nil {
			return nil, lookAgain
		}
		if wait := b.hooks.work(); wait > 0 {
			return nil, min(wait, lookAtMost)
		}
		b.inFlight++
		return nil, 0
	}
	if b.cfg.RoundsInFlight == 1 && b.waiting < b.cfg.RoundMessages && b.bytes < b.cfg.RoundBytes {
		if wait := b.pace.Wait(time.Now(), b.waiting); wait > 0 {
			return nil, wait
		}
	}
	batch, size := b.takeLocked(!b.wasSlow) // after a slow round, quick messages get one of their own
	if len(batch) == 0 {
		batch, size = b.takeLocked(true)
	}
	b.inFlight++
	b.metrics.roundMessages.Observe(float64(len(batch)))
	b.metrics.roundBytes.Observe(float64(size))
	return batch, 0
}

// takeLocked removes one round's messages from the queue, and returns them with their size in bytes.
func (b *batcher) takeLocked(allowSlow bool) (batch []*proposal, size int) {
	filter := roundFilter{costs: b.costs, allowSlow: allowSlow}
	for _, p := range b.queue {
		if p.left || !filter.admit(p) {
			continue
		}
		if len(batch) == b.cfg.RoundMessages || len(batch) > 0 && size+p.size > b.cfg.RoundBytes {
			break
		}
		b.leaveLocked(p)
		size += p.size
		batch = append(batch, p)
	}
	b.queue = slices.DeleteFunc(b.queue, func(p *proposal) bool { return p.left })
	b.wasSlow = filter.slow
	return batch, size
}

// propose hands the round to raft, which may keep it waiting while it writes, and leaves the rest to await.
func (b *batcher) propose(batch []*proposal) {
	round := fsm.Round{Time: b.hooks.now().UnixNano(), Attested: b.hooks.attest(), Messages: make([]fsm.Message, len(batch))}
	for i, p := range batch {
		round.Messages[i] = p.message
	}
	data, err := round.Encode()
	if err != nil {
		b.finish(batch, nil, refused(err))
		return
	}
	start := time.Now()
	future := b.raft.Apply(data, b.cfg.RequestTimeout)
	b.rounds.Go(func() {
		result, err := awaitRound(future)
		if err == nil {
			b.metrics.commitSeconds.Observe(time.Since(start).Seconds())
		}
		if b.hooks.ended != nil {
			b.hooks.ended(future)
		}
		b.finish(batch, result, err)
	})
}

// awaitRound waits for the end of a proposed round. An error of the state machine arrives as raft's response.
func awaitRound(future raft.ApplyFuture) (*fsm.RoundResult, error) {
	if err := future.Error(); err != nil {
		return nil, classify(err)
	}
	switch response := future.Response().(type) {
	case *fsm.RoundResult:
		return response, nil
	case error:
		return nil, unknown(response)
	default:
		panic(fmt.Sprintf("state machine answered a round with a %T", response))
	}
}

// finish tells every sender its own result and makes place for the next round.
func (b *batcher) finish(batch []*proposal, result *fsm.RoundResult, err error) {
	if err == nil && len(result.Results) != len(batch) {
		panic(fmt.Sprintf("round of %d messages has %d results", len(batch), len(result.Results)))
	}
	b.mu.Lock()
	b.pace.Ended(time.Now(), len(batch), b.waiting)
	if err == nil {
		b.costs.learn(batch, result, b.hooks.applyTime())
	}
	b.mu.Unlock()
	for i, p := range batch {
		if err != nil {
			p.done <- proposalResult{err: err}
			continue
		}
		p.done <- proposalResult{answer: Answer{Result: result.Results[i], Index: result.Index, Time: result.Time, Root: result.Root}}
	}
	b.mu.Lock()
	b.inFlight--
	b.mu.Unlock()
	if err != nil && len(batch) == 0 {
		return // a leader that hands over takes no round: the next look comes soon enough
	}
	b.poke()
}

// close refuses all that waits and everything after it, and waits until the rounds in flight have ended: raft answers them
// while it runs, and may never do so once it is shut down. It gives up when ctx ends.
func (b *batcher) close(ctx context.Context, reason error) error {
	b.mu.Lock()
	if b.closed == nil {
		b.closed = reason
		close(b.quit)
		b.end()
	}
	for _, p := range b.queue {
		if !p.left {
			b.leaveLocked(p)
			p.done <- proposalResult{err: refused(reason)}
		}
	}
	b.queue = nil
	b.mu.Unlock()
	return waitGroup(ctx, &b.rounds, "rounds in flight")
}

// waitGroup waits for a group until ctx ends.
func waitGroup(ctx context.Context, group *sync.WaitGroup, what string) error {
	done := make(chan struct{})
	go func() {
		group.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for %s: %w", what, errors.Join(context.Cause(ctx)))
	}
}
