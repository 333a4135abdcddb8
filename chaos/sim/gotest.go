package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/propertymonitor"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// goTest runs a Go test of package clustertest in place of the workload's clients.
type goTest struct {
	*testRequest
	app    TestApp
	output []byte

	// mu also keeps the calls of app.Applied in order.
	mu     sync.Mutex
	newest fsm.RoundNumber
	// ops holds the numbers of the calls without a session that may yet appear in the log.
	ops map[messageKey][]uint64
}

// messageKey identifies a message without a session.
type messageKey struct{ canister, method, arg, caller string }

func keyOf(m *fsm.Message) messageKey {
	return messageKey{m.Canister, m.Method, string(m.Arg), string(m.Caller)}
}

// overtime returns the virtual time that the test adds to a run's limit. t may be nil.
func (t *goTest) overtime() time.Duration {
	if t == nil {
		return 0
	}
	return TestOvertime
}

// run runs the test under the plan's faults, which end when the test does, and then awaits the cluster's progress.
func (t *goTest) run(c *cluster) {
	s := &stage{clients: &clients{c: c, stop: make(chan struct{})}, test: t}
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		t.app.Main(s)
		s.endFaults()
		c.calmOnce.Do(func() { close(c.calm) })
	}()
	c.faults.runFaults()
	c.heal()
	c.advanceClocks() // after a jump of the clocks, the test might wait hours for the rounds' time to move
	<-returned
	s.awaitProgress()
	t.output = t.app.Finish()
}

// applied passes a round to the test, if inc is the first replica to apply it.
func (t *goTest) applied(inc *incarnation, round *committedRound, result *fsm.RoundResult) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if result.Round <= t.newest || len(result.Results) != len(round.ids) {
		return
	}
	select {
	case <-inc.m.c.failed:
		return
	default:
	}
	t.newest = result.Round
	r := AppliedRound{Result: result}
	for i, id := range round.ids {
		r.Messages = append(r.Messages, id.message)
		if op := t.takeOp(id.message); op != 0 {
			inc.m.c.record(history.Event{Kind: history.Executed, Op: op, Node: uint8(inc.m.number),
				Round: uint64(result.Round), Slot: uint32(i), Ran: ranIn(&result.Results[i]),
				Data: history.ValueOf(result.Results[i].Reply)})
		}
	}
	if t.Model {
		r.Calling = inc.callingCanister()
	}
	t.app.Applied(r)
}

// takeOp returns the number of the call that has sent a message without a session, or 0. Of equal messages it takes
// the newest, since the older ones were probably lost.
func (t *goTest) takeOp(m *fsm.Message) uint64 {
	if m.Session != 0 {
		return 0
	}
	key := keyOf(m)
	ops := t.ops[key]
	if len(ops) == 0 {
		return 0
	}
	if t.ops[key] = ops[:len(ops)-1]; len(ops) == 1 {
		delete(t.ops, key)
	}
	return ops[len(ops)-1]
}

// callingCanister returns the name of a canister that has calls under way in the replica's newest state, or "".
func (inc *incarnation) callingCanister() string {
	return Calling(inc.stateMachine().Status())
}

// stage implements TestStage.
type stage struct {
	*clients
	test *goTest

	mu sync.Mutex
	// ends has the function that ends each scripted fault. over is set once they have been called.
	ends []func()
	over bool
}

func (s *stage) Record(e history.Event)  { s.c.record(e) }
func (s *stage) Failed() <-chan struct{} { return s.c.failed }

func (s *stage) AtRest() propertymonitor.Cluster { return healedCluster{s.c} }

func (s *stage) Leader() int {
	if n := s.c.currentLeader(); n != 0 && s.c.members[n-1].isLeader() {
		return n
	}
	return 0
}

// maxJitter bounds the random delay before a test's call. Without it, clients that start together stay in step, and
// their calls always interleave in the same way.
const maxJitter = 5 * time.Millisecond

// client returns the client for one call, after a random delay.
func (s *stage) client(r CallRoute) *client {
	rng := rand.New(rand.NewPCG(r.Seed, 0))
	time.Sleep(time.Duration(rng.Int64N(int64(maxJitter))))
	return &client{clients: s.clients, number: r.Client, rng: rng, replica: r.Replica}
}

// forwarding returns a client that calls the leader which the route's replica knows, as that replica's client port
// would.
func (s *stage) forwarding(r CallRoute) *client {
	if r.Replica == 0 {
		return s.client(r)
	}
	m := s.c.members[r.Replica-1]
	if inc := m.current(); inc != nil && inc.raft() != nil && m.gate.Open() {
		if _, id := inc.raft().LeaderWithID(); id != "" {
			r.Replica = ground.ReplicaOf(id)
		}
	}
	return s.client(r)
}

func (s *stage) Send(r CallRoute, m fsm.Message) (node.Answer, error) {
	cl, t := s.forwarding(r), s.test
	if m.Session != 0 || m.Kind != fsm.KindUpdate {
		return marked(cl.send(m))
	}
	op, key := ops.Add(1), keyOf(&m)
	t.mu.Lock()
	t.ops[key] = append(t.ops[key], op)
	t.mu.Unlock()
	a, err := cl.sendAs(op, m)
	if err != nil && isRefused(err) {
		t.mu.Lock()
		t.ops[key] = slices.DeleteFunc(t.ops[key], func(other uint64) bool { return other == op })
		t.mu.Unlock()
	}
	return marked(a, err)
}

func (s *stage) Query(r CallRoute, q fsm.Query) (node.Answer, error) {
	return marked(s.forwarding(r).query(q, history.Query))
}

func (s *stage) Stale(r CallRoute, q fsm.Query) (node.Answer, error) {
	return marked(s.client(r).query(q, history.StaleQuery))
}

// marked wraps ErrRefused around the error of a call that certainly had no effect.
func marked(a node.Answer, err error) (node.Answer, error) {
	if err != nil && isRefused(err) {
		err = fmt.Errorf("%w: %v", ErrRefused, err)
	}
	return a, err
}
