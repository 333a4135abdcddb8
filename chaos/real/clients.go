package real

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

// newWork returns the workload for the run's own clients. Its Workload field is nil if only the user's Command may call
// the canisters.
func (r *run) newWork() (*sender.Work, error) {
	spec := r.plan.Workload
	if c := r.Command; c != nil && (c.Alone || r.Load == nil) {
		spec.Queries, spec.Stale = 0, 0
		w := &sender.Work{Spec: spec}
		var err error
		if r.Load != nil {
			_, w.Modules, err = r.Load.Open(spec.Name)
		}
		return w, err
	}
	w, err := sender.OpenWork(spec, r.Load)
	if err == nil && len(w.Queries) == 0 && spec.Queries+spec.Stale > 0 {
		return nil, fmt.Errorf("workload %s has no query to send: omit queries= and stale=", spec.Name)
	}
	if err == nil {
		err = w.OpenCorpus(r.Load, nil)
	}
	return w, err
}

// clients holds the shared state of the run's own clients.
type clients struct {
	run       *run
	work      *sender.Work
	caller    *caller
	ctx       context.Context // ends when the clients stop sending
	cancel    context.CancelFunc
	wg        sync.WaitGroup
	remaining atomic.Int64 // messages that may still be sent

	stopWatching func() // ends the sampling of invariants
}

func startClients(r *run, w *sender.Work, c *caller) *clients {
	cs := &clients{run: r, work: w, caller: c}
	cs.ctx, cs.cancel = context.WithCancel(context.Background())
	cs.stopWatching = r.remote.Watch(cs.ctx, r.monitor)
	cs.remaining.Store(int64(w.Spec.Operations))
	if w.Spec.Operations == 0 {
		cs.remaining.Store(1 << 62)
	}
	for i := range max(w.Spec.Clients, 1) {
		cl := &client{clients: cs, number: i, replica: 1 + i%len(r.members), random: rand.New(rand.NewPCG(w.Spec.Seed, uint64(i)))}
		cl.streams = float64(i) < w.Spec.Streams*float64(w.Spec.Clients)
		if float64(w.Spec.Clients-1-i) < w.Spec.Library*float64(w.Spec.Clients) { // the first ones have the streams
			cl.library = &libraryClient{run: r}
		}
		s := w.NewClient(cl, cl.random, updatesOf(w, i))
		cs.wg.Go(func() {
			for err := s.Run(); err != nil; err = s.Run() {
				r.record(history.Event{Kind: history.Note, Text: err.Error()})
			}
		})
	}
	if r.inspector != nil {
		cs.wg.Go(cs.inspect)
	}
	if w.Upgrades() {
		cs.wg.Go(cs.upgrade)
	}
	return cs
}

// upgrade runs the client that upgrades the user's canisters. Its number follows those of the prober and of backups.
func (cs *clients) upgrade() {
	spec := &cs.work.Spec
	cl := &client{clients: cs, number: spec.Clients + 2, replica: 1, random: rand.New(rand.NewPCG(spec.Seed, 1<<32))}
	u := &sender.Upgrader{Work: cs.work, Line: cl, Monitor: cs.run.monitor,
		Record: cs.run.record, Sleep: func(d time.Duration) bool { return ctxwait.Sleep(cs.ctx, d) && cs.ctx.Err() == nil }}
	u.Run()
}

// updatesOf returns a function that yields a client's next message. It skips the workload's queries, up to 64 in a row,
// because the plan sets the fraction of queries. Without a workload it yields raw_rand calls to the management
// canister, which change no canister but have a reply that can be compared between replicas.
func updatesOf(w *sender.Work, client int) func() workload.Message {
	if w.Workload == nil {
		return func() workload.Message {
			return workload.Message{Canister: fsm.ManagementCanister, Method: "raw_rand", Arg: []byte("DIDL\x00\x00")}
		}
	}
	stream := w.Stream(client)
	return func() workload.Message {
		m := stream.Next()
		for passed := 0; m.Query && passed < 64; passed++ {
			m = stream.Next()
		}
		return m
	}
}

// probe starts an extra client that keeps sending updates after the faults have ended, to show that the cluster makes
// progress. The other clients may be slow or send only queries.
func (cs *clients) probe() {
	prober := &client{clients: cs, number: cs.work.Spec.Clients, replica: 1}
	cs.wg.Go(func() {
		for cs.ctx.Err() == nil {
			q := &request{class: history.Update, node: prober.replica, change: fsm.KindOpenSession} // needs no canister
			if e, _ := prober.call(q); e.Outcome != history.OK {
				prober.nextReplica()
			}
			ctxwait.Sleep(prober.ctx, probeInterval)
		}
	})
}

// stop cancels the clients and waits for their calls in flight.
func (cs *clients) stop() {
	cs.cancel()
	cs.wg.Wait()
	cs.stopWatching()
}

// client connects one sender.Client to the replicas' client ports. It implements sender.Line.
type client struct {
	*clients
	number  int
	replica int // number of the replica that it currently calls
	random  *rand.Rand
	// streams is set if the client sends its calls on streams (stream.go), not as separate requests.
	streams bool
	// library is nil unless the client calls through node.Client (library.go).
	library *libraryClient
	// result is that of the last call.
	result fsm.Result
}

// Pause sleeps for d. Once the plan's number of messages has been sent, it also waits for the faults to end.
func (c *client) Pause(d time.Duration) bool {
	for ctxwait.Sleep(c.ctx, d) && c.remaining.Add(-1) < 0 && !c.run.healed.Load() {
		d = retryDelay
	}
	return c.ctx.Err() == nil
}

func (c *client) BackOff() bool {
	return ctxwait.Sleep(c.ctx, retryDelay+time.Duration(c.random.IntN(int(retryDelay))))
}

// OpenSession tries the replicas in turn until one opens a session. It returns 0 if the clients are stopped first.
func (c *client) OpenSession() fsm.SessionID {
	for {
		e, _ := c.call(&request{class: history.Update, node: c.replica, change: fsm.KindOpenSession})
		if e.Session != 0 || !ctxwait.Sleep(c.ctx, retryDelay) {
			return fsm.SessionID(e.Session)
		}
		c.nextReplica()
	}
}

// retryDelay is a client's delay after a failed call. probeInterval is the interval between the updates of
// clients.probe.
const (
	retryDelay    = 30 * time.Millisecond
	probeInterval = 100 * time.Millisecond
)

func (c *client) nextReplica() { c.replica = 1 + c.replica%len(c.caller.addresses) }

func (c *client) Query(m fsm.Query, class history.Class) {
	q := &request{class: class, node: c.replica, canister: m.Canister, method: m.Method, arg: m.Arg, caller: m.Caller}
	before := c.run.tracker.view().newest
	e, _ := c.call(q)
	if e.Outcome == history.OK {
		c.run.monitor.Observe(m, c.result)
	}
	switch {
	case e.Outcome != history.OK:
		c.nextReplica()
		ctxwait.Sleep(c.ctx, retryDelay)
	case class == history.StaleQuery && e.Round < before:
		c.run.record(history.Event{Kind: history.Mark, Text: string(history.MarkStaleRead), Round: e.Round})
	}
}

func (c *client) Update(m fsm.Message) (fsm.Status, bool) {
	e, status := c.call(requestOf(m, c.replica))
	if e.Outcome != history.OK {
		c.nextReplica()
	}
	return status, e.Outcome == history.OK
}

func (c *client) Result() fsm.Result { return c.result }

func (c *client) Duplicate(m fsm.Message) {
	c.call(requestOf(m, 1+c.random.IntN(len(c.caller.addresses))))
}

func requestOf(m fsm.Message, node int) *request {
	q := &request{class: history.Update, node: node, canister: m.Canister, method: m.Method, arg: m.Arg, caller: m.Caller,
		session: uint64(m.Session), sequence: m.Sequence}
	if m.Kind != fsm.KindUpdate {
		q.change = m.Kind
	}
	if m.Module != nil {
		q.arg, q.initial, q.variables = m.Module, m.Arg, m.VariableTexts()
		q.upgrade = canister.UpgradeOptions{SkipPreUpgrade: m.SkipPreUpgrade, Memory: m.Memory}
	}
	return q
}

// call sends a request once and records its invocation and return.
func (c *client) call(q *request) (history.Event, fsm.Status) {
	c.run.callMu.RLock()
	defer c.run.callMu.RUnlock()
	q.streamed = c.streams
	if c.library != nil && c.library.canSend(q) {
		if q.library = c.library; q.class != history.StaleQuery {
			q.node = 0 // node.Client chooses the replica
		}
	}
	op := c.run.ops.Add(1)
	c.run.record(history.Event{Kind: history.Invoked, Class: q.class, Op: op, Client: uint32(c.number), Node: uint8(q.node),
		Session: q.session, Sequence: q.sequence, Text: q.title(),
		Caller: sender.CallerText(q.caller), Data: history.ValueOf(q.argument())})
	e, status := c.caller.send(context.Background(), q) // a call in flight is not cancelled
	e.Op, e.Client, e.Node = op, uint32(c.number), uint8(q.node)
	for newest := &c.run.newestAcked; ; {
		if old := newest.Load(); e.Round <= old || newest.CompareAndSwap(old, e.Round) {
			break
		}
	}
	c.result = fsm.Result{}
	if _, reason := e.Answer(); e.Outcome == history.OK {
		c.result = fsm.Result{Status: status, Reply: q.reply, Text: reason, Round: fsm.RoundNumber(e.Round)}
	}
	c.run.record(e)
	c.run.recordAudit(q, &e, status, 0)
	if status == fsm.StatusOutOfFuel {
		c.run.record(history.Event{Kind: history.Mark, Text: string(history.MarkOutOfFuel), Round: e.Round, Index: e.Index})
	}
	return e, status
}
