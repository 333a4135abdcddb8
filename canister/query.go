//go:build cgo

package canister

import (
	"errors"
	"fmt"
	"runtime"
	"sync"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/memstore"
)

// queryPool holds the instances that run queries. An instance serves one query at a time and keeps its memory, so
// preparing it for the next query costs only the difference between the states.
type queryPool struct {
	canister *Canister
	slots    chan struct{} // bounds the queries that run at a time

	mu   sync.Mutex
	idle []*instance
}

func newQueryPool(c *Canister) *queryPool {
	return &queryPool{canister: c, slots: make(chan struct{}, max(2, runtime.GOMAXPROCS(0)))}
}

// Query runs a query method on a state of this canister and discards its effects. It may be called from several
// goroutines, and concurrently with Update. At most max(2, GOMAXPROCS) queries of a canister run at a time; others
// wait.
//
// Update frees the pages that it replaces. If Update may run during the query, the caller must take a memstore.Pin
// before it obtains s, and hold the pin until Query returns.
func (c *Canister) Query(env Env, s State, msg Message) (Outcome, error) {
	kind, export := c.module.Program.Method(msg.Method)
	if kind != program.Query {
		return methodNotFound("query", msg.Method), nil
	}
	x := systemapi.Execution{Env: env, Occasion: systemapi.InQuery, Arg: msg.Arg, Fuel: c.config.Limits.Fuel}
	return c.onState(env.Canister, s, func(in *instance) (Outcome, error) { return in.run(target{export: export}, x) })
}

// Inspect runs canister_inspect_message for an update, as a query on state s. Outcome.Accepted holds the decision. A
// canister without that export accepts everything.
func (c *Canister) Inspect(env Env, s State, msg Message) (Outcome, error) {
	input := Input{Entry: EntryInspect, Method: msg.Method, Arg: msg.Arg}
	t, occasion, _, out := input.lookup(c.module.Program)
	if out.Status != 0 {
		return out, nil
	}
	x := input.execution(env, occasion, c.config.Limits.Fuel)
	return c.onState(env.Canister, s, func(in *instance) (Outcome, error) { return in.run(t, x) })
}

// onState calls run on an instance at state s, and then rolls the instance back.
func (c *Canister) onState(id uint64, s State, run func(*instance) (Outcome, error)) (Outcome, error) {
	q := c.queries
	q.enter()
	defer q.leave()
	in, err := q.take(s)
	if err != nil {
		return Outcome{}, fmt.Errorf("query of canister %d: %w", id, err)
	}
	var out Outcome
	if err = in.begin(s); err == nil {
		if out, err = run(in); err == nil {
			err = in.rollback(s)
		}
	}
	if err == nil {
		q.put(in)
		return out, nil
	}
	return Outcome{}, fmt.Errorf("query of canister %d: %w", id, errors.Join(err, in.close()))
}

// enter waits for a free query slot.
func (q *queryPool) enter() { q.slots <- struct{}{} }

func (q *queryPool) leave() { <-q.slots }

// take returns an instance at the given state. It reuses an idle instance if there is one.
func (q *queryPool) take(s State) (*instance, error) {
	c := q.canister
	for {
		in := q.pop()
		if in == nil {
			return newInstance(instanceConfig{Config: c.config, module: c.module, state: &s, query: true})
		}
		if in.code != c.module.code() { // optimized code has become ready
			if err := in.close(); err != nil {
				return nil, err
			}
			continue
		}
		err := in.advance(s)
		if err == nil {
			return in, nil
		}
		closeErr := in.close()
		if !errors.Is(err, memstore.ErrSize) || closeErr != nil {
			return nil, errors.Join(err, closeErr)
		}
	}
}

func (q *queryPool) pop() *instance {
	q.mu.Lock()
	defer q.mu.Unlock()
	n := len(q.idle)
	if n == 0 {
		return nil
	}
	in := q.idle[n-1]
	q.idle = q.idle[:n-1]
	return in
}

func (q *queryPool) put(in *instance) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.idle = append(q.idle, in)
}

func (q *queryPool) close() error {
	var err error
	for in := q.pop(); in != nil; in = q.pop() {
		err = errors.Join(err, in.close())
	}
	return err
}
