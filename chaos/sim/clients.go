package sim

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// TrivialWorkload names the workload with the smallest state-changing messages, for measuring speed.
const TrivialWorkload = "trivial"

const trivialCanister = `(module
  (global $count (mut i64) (i64.const 0))
  (func (export "canister_update increment") (global.set $count (i64.add (global.get $count) (i64.const 1))))
  (func (export "canister_query get")))`

func newWork(spec plan.Workload, load *workload.Load) (*sender.Work, error) {
	if spec.Name == TrivialWorkload && load == nil {
		return trivialWork(spec)
	}
	w, err := sender.OpenWork(spec, load)
	if err == nil && len(w.Queries) == 0 {
		w.Queries = []workload.Message{{Query: true, Canister: w.Workload.Canisters()[0], Method: "get"}}
	}
	return w, err
}

func trivialWork(spec plan.Workload) (*sender.Work, error) {
	m, err := workload.ParseModule(TrivialWorkload, []byte(trivialCanister))
	if err != nil {
		return nil, err
	}
	w := &sender.Work{Spec: spec, Modules: []workload.Module{m}}
	w.Queries = []workload.Message{{Query: true, Canister: TrivialWorkload, Method: "get"}}
	w.Workload, err = workload.Parse(strings.NewReader(`{"canister":"trivial","method":"increment"}`), spec.Name)
	return w, err
}

// clients holds the shared state of a run's simulated clients.
type clients struct {
	c    *cluster
	stop chan struct{} // closed when clients must stop sending
	wg   sync.WaitGroup
	sent atomic.Int64
	// healed is set when all faults have ended.
	healed            atomic.Bool
	answeredSinceHeal atomic.Int64
}

// client connects one sender.Client to the simulated cluster. It implements sender.Line.
type client struct {
	*clients
	number int
	rng    *rand.Rand
	// lastLeader is the replica that accepted the last call. It is set only for bare raft, which neither forwards calls
	// nor names the leader.
	lastLeader int
	// replica gets all calls, unless it is 0.
	replica int
	// result is that of the last call.
	result fsm.Result
	// shortTimeouts is set if some updates get shortTimeout. lastSequence is the sequence number of the last message.
	shortTimeouts bool
	lastSequence  uint64
}

// ops is the counter that numbers client calls.
var ops atomic.Uint64

func (c *cluster) startClients() *clients {
	cs := &clients{c: c, stop: make(chan struct{})}
	for i := range c.plan.Workload.Clients {
		cl := &client{clients: cs, number: i, rng: c.rng.fork()}
		cl.shortTimeouts = !c.seams.Bare // bare raft has no answer of its own to a timeout
		s := c.work.NewClient(cl, cl.rng, c.work.Stream(i).Next)
		cs.wg.Go(func() {
			if err := s.Run(); err != nil {
				c.fail(err)
			}
		})
	}
	cs.startReaders()
	cs.startOperator()
	cs.startUpgrader()
	return cs
}

// awaitProgress runs after the faults have ended. It lets the clients send until the cluster shows progress or
// Time.Quiet has passed, and then stops them. The clients may be done, slow or sending only queries, so an extra client
// (client.probe) also sends updates. If the run has branched with Turn.skipProbe set, it stops the clients at once.
func (cs *clients) awaitProgress() {
	cs.healed.Store(true)
	if cs.c.opts.Turn.skipProbe && cs.c.isCalm() {
		close(cs.stop)
		cs.wg.Wait()
		return
	}

	prober := &client{clients: cs, number: cs.c.plan.Workload.Clients, rng: cs.c.rng.fork()}
	cs.wg.Go(prober.probe)
	deadline := time.Now().Add(cs.c.plan.Time.Quiet)
	for time.Now().Before(deadline) && !cs.madeProgress() {
		if !cs.c.sleep(100 * time.Millisecond) {
			break
		}
	}

	close(cs.stop)
	cs.wg.Wait()
}

const progressMessages = 5

// madeProgress reports whether the cluster has answered enough messages since the faults ended. A fault-free rerun in
// the search for the point of no return needs only one answer, because each further message could itself cause the
// failure that is being located.
func (cs *clients) madeProgress() bool {
	if cs.c.opts.Turn.skipExplain && cs.c.isCalm() {
		return cs.answeredSinceHeal.Load() > 0
	}
	return cs.answeredSinceHeal.Load() >= progressMessages
}

func (cl *client) Pause(wait time.Duration) bool {
	select {
	case <-cl.stop:
		return false
	case <-cl.c.calm:
		return false
	case <-time.After(cmp.Or(wait, time.Millisecond)):
	}
	most := cl.c.plan.Workload.Operations
	return most <= 0 || cl.sent.Add(1) <= int64(most)
}

func (cl *client) BackOff() bool {
	select {
	case <-cl.stop:
		return false
	default:
		return ground.Sleep(time.Duration(50+cl.rng.IntN(200))*time.Millisecond, cl.c.calm)
	}
}

func (cl *client) Update(m fsm.Message) (fsm.Status, bool) {
	if cl.c.isCalm() {
		return 0, false
	}
	a, err := cl.send(m)
	return a.Status, err == nil
}

func (cl *client) Result() fsm.Result { return cl.result }

func (cl *client) Duplicate(m fsm.Message) { cl.Update(m) }

// SendSigned submits a signed request as a plain query or update, converted as a replica's client port would convert
// it. Simulated replicas have no client port, so no signature is created or checked. It returns false only for an
// update that got no answer.
func (cl *client) SendSigned(r *sender.Request) bool {
	m := r.Message()
	if r.IsQuery() {
		q := fsm.Query{Canister: m.Canister, Method: m.Method, Arg: m.Arg, Caller: m.Caller, FromPage: r.FromPage}
		cl.Query(q, history.Query)
		return true
	}
	_, answered := cl.Update(m)
	return answered
}

// probeEvery is the pause between two messages of client.probe.
const probeEvery = 100 * time.Millisecond

// probe sends updates, probeEvery apart, until the clients stop, to show that the cluster makes progress. The update
// opens a session, because that needs no canister.
func (cl *client) probe() {
	for {
		cl.OpenSession()
		select {
		case <-cl.stop:
			return
		case <-cl.c.failed:
			return
		case <-time.After(probeEvery):
		}
	}
}

func (cl *client) OpenSession() fsm.SessionID {
	a, err := cl.send(fsm.Message{Kind: fsm.KindOpenSession})
	if err != nil || len(a.Reply) != 8 {
		return 0
	}
	return fsm.SessionID(binary.BigEndian.Uint64(a.Reply))
}

const (
	// callTimeout is a client's usual timeout for one call. It rarely expires: a leader without a majority steps down
	// earlier.
	callTimeout = 5 * time.Second
	// shortTimeout expires under mild faults, so that runs test a node's answer to a timeout. One in shortTimeoutEvery
	// updates of a session gets it.
	shortTimeout      = 50 * time.Millisecond
	shortTimeoutEvery = 4
)

// nextTimeout returns the timeout for sending m. A retry gets the usual one, so that a slow cluster still answers.
func (cl *client) nextTimeout(m *fsm.Message) time.Duration {
	if !cl.shortTimeouts || m.Session == 0 {
		return callTimeout
	}

	retry := m.Sequence == cl.lastSequence
	cl.lastSequence = m.Sequence
	if retry || m.Sequence%shortTimeoutEvery != 0 {
		return callTimeout
	}
	return shortTimeout
}

// send makes one call and records it.
func (cl *client) send(m fsm.Message) (node.Answer, error) { return cl.sendAs(ops.Add(1), m) }

// sendAs is send for a call whose number is already taken.
func (cl *client) sendAs(op uint64, m fsm.Message) (node.Answer, error) {
	to := cl.chooseReplica()
	session, sequence := sender.MessageID(&m)
	cl.c.record(history.Event{Kind: history.Invoked, Op: op, Class: history.Update, Node: uint8(to), Client: uint32(cl.number),
		Session: session, Sequence: sequence, Text: messageName(&m),
		Caller: sender.CallerText(m.Caller), Data: history.ValueOf(m.Arg)})
	after := cl.healed.Load()
	a, err := cl.c.submitWithin(cl.nextTimeout(&m), to, m)
	cl.recordReturn(op, to, a, err)
	if cl.lastLeader = 0; cl.c.seams.Bare && err == nil {
		cl.lastLeader = to
	}
	if after && err == nil {
		cl.answeredSinceHeal.Add(1)
	}
	return a, err
}

func (cl *client) Query(q fsm.Query, class history.Class) {
	_, _ = cl.query(q, class) // the history has the outcome
}

func (cl *client) query(q fsm.Query, class history.Class) (node.Answer, error) {
	op := ops.Add(1)
	to := cl.chooseReplica()
	if class == history.StaleQuery && cl.replica == 0 {
		to = 1 + cl.rng.IntN(len(cl.c.members))
	}
	cl.c.record(history.Event{Kind: history.Invoked, Op: op, Class: class, Node: uint8(to), Client: uint32(cl.number),
		Text: q.Canister + "." + q.Method, Caller: sender.CallerText(q.Caller), Data: history.ValueOf(q.Arg)})
	before := cl.c.log.newestRound()
	a, err := cl.c.call(to, callTimeout, func(ctx context.Context, inc *incarnation) (node.Answer, error) {
		if class == history.StaleQuery || cl.c.seams.StaleReads {
			return inc.process.QueryStale(q)
		}
		return inc.query(ctx, q)
	})
	cl.recordReturn(op, to, a, err)
	if err != nil {
		return a, err
	}
	if class == history.StaleQuery && a.Round < before {
		cl.c.record(history.Event{Kind: history.Mark, Node: uint8(to), Text: string(history.MarkStaleRead), Round: uint64(a.Round)})
	}
	cl.c.accounts.observe(&q, &a)
	cl.c.properties.observe(q, a.Result)
	return a, nil
}

func messageName(m *fsm.Message) string {
	if m.Kind == fsm.KindUpdate {
		return m.Canister + "." + m.Method
	}
	return m.Canister + ":" + m.Kind.String()
}

func (cl *client) recordReturn(op uint64, to int, a node.Answer, err error) {
	e := history.Event{Kind: history.Returned, Op: op, Outcome: history.OK, Node: uint8(to), Client: uint32(cl.number)}
	cl.result = fsm.Result{}
	switch {
	case err == nil:
		cl.result = a.Result
		e.Index, e.Round, e.Ran, e.Root = a.Index, uint64(a.Round), ranIn(&a.Result), a.Root
		e.Digest, e.Text = digestOf(&a.Result), history.AnswerText(a.Status.String(), a.Text)
		e.Data = sender.ReplyValue(a.Reply)
	case isRefused(err):
		e.Outcome, e.Text = history.Refused, err.Error()
	default:
		e.Outcome, e.Text = history.Unknown, err.Error()
	}
	cl.c.record(e)
}

// chooseReplica returns the replica to call: usually the leader, to which followers would forward the call.
func (cl *client) chooseReplica() int {
	if to := cmp.Or(cl.replica, cl.lastLeader); to != 0 {
		return to
	}
	if leader := cl.c.currentLeader(); leader != 0 && cl.rng.Float64() < 0.95 {
		return leader
	}
	return 1 + cl.rng.IntN(len(cl.c.members))
}

// errDown means that the replica is not listening, so the call had no effect.
var errDown = errors.New("connection refused")

// callLatency is the latency of a client call in each direction.
const callLatency = 300 * time.Microsecond

func (c *cluster) submit(to int, m fsm.Message) (node.Answer, error) {
	return c.submitWithin(callTimeout, to, m)
}

func (c *cluster) submitWithin(timeout time.Duration, to int, m fsm.Message) (node.Answer, error) {
	return c.call(to, timeout, func(ctx context.Context, inc *incarnation) (node.Answer, error) {
		return inc.process.Submit(ctx, m)
	})
}

func (c *cluster) query(to int, q fsm.Query) (node.Answer, error) {
	return c.call(to, callTimeout, func(ctx context.Context, inc *incarnation) (node.Answer, error) {
		return inc.query(ctx, q)
	})
}

// callFunc is the part of a call that runs on the replica.
type callFunc func(context.Context, *incarnation) (node.Answer, error)

// call calls a replica, with the latency of a client's network.
func (c *cluster) call(to int, timeout time.Duration, f callFunc) (node.Answer, error) {
	time.Sleep(callLatency)
	m := c.members[to-1]
	inc := m.current()
	if inc == nil || !inc.ready() {
		return node.Answer{}, refusal{errDown}
	}

	ctx, cancel := context.WithTimeout(inc.ctx, timeout)
	defer cancel()
	if !m.gate.Pass(ctx.Done()) {
		return node.Answer{}, refusal{fmt.Errorf("it did not take the call: %w", ctx.Err())}
	}

	a, err := f(ctx, inc)
	if !m.gate.Pass(ctx.Done()) {
		// A running replica answers a timeout itself, and says whether the call may have run. The checkers must judge
		// that claim. Only a replica that is paused or has lost power cannot answer.
		cause := ctx.Err()
		if errors.Is(cause, context.DeadlineExceeded) && m.gate.Open() {
			return a, err
		}
		return node.Answer{}, fmt.Errorf("it did not answer: %w", cause)
	}

	time.Sleep(callLatency)
	select {
	case <-inc.dead:
		if err == nil {
			err = errors.New("connection reset")
		}
	default:
	}
	return a, err
}

// refusal is the error of a call that certainly had no effect.
type refusal struct{ error }

func isRefused(err error) bool {
	var r refusal
	return errors.As(err, &r) || node.OutcomeOf(err) == node.OutcomeRefused
}
