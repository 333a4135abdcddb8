package drill

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/playback"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
)

// calls generates the messages that a drill sends to the user's canisters, and counts their outcomes.
type calls struct {
	modules []workload.Module
	player  *playback.Player // nil without a corpus

	// mu guards the fields below.
	mu     sync.Mutex
	stream *workload.Stream // nil if there are no messages
	counts check.CallCounts
	// since counts the answered messages after the disaster. It is nil before that.
	since check.CallCounts
	// exhausted are the methods that ran out of fuel. They are not called again, since each call may take seconds.
	exhausted map[string]bool
	// updated is set once an update has succeeded.
	updated bool
}

func newCalls(load *workload.Load, seed uint64) (*calls, error) {
	c := &calls{counts: check.CallCounts{}, exhausted: map[string]bool{}}
	if load == nil {
		return c, nil
	}
	if c.modules = load.Modules; len(load.Text) == 0 {
		return c, nil
	}
	w, modules, err := load.Open("") // adds the built-in canisters that the workload calls
	if err != nil {
		return c, err
	}
	c.stream, c.modules = w.Stream(seed, 0, 1), modules
	if load.Corpus != nil {
		c.player, err = playback.NewPlayer(load.Corpus, seed, nil, modules)
	}
	return c, err
}

// next returns the next message, and a function for its result. It returns false if there are no messages, or if this
// one's method has run out of fuel before.
func (c *calls) next() (_ workload.Message, answered func(fsm.Result), ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	answered = func(fsm.Result) {}
	if c.stream == nil {
		return workload.Message{}, answered, false
	}

	next := c.stream.Next
	if c.player != nil {
		client := c.player.Client(next)
		next, answered = client.Next, client.Answered
	}
	m := next()
	return m, answered, !c.exhausted[m.Title()]
}

// count records the outcome of a message. It returns the outcome's name (the response's status, "not-taken" or
// "unknown") and the text that explains it.
func (c *calls) count(m *workload.Message, response *node.Response, err error) (ended, reason string) {
	ended, reason = response.Status.String(), response.Text
	if err != nil {
		ended, reason = "not-taken", err.Error()
		if node.OutcomeOf(err) == node.OutcomeUnknown {
			ended = "unknown"
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	count := check.CallCount{Method: m.Title(), Query: m.Query, Ended: ended, Reason: reason}
	if c.counts.AddReply(count, response.Reply); c.since != nil && err == nil {
		c.since.AddReply(count, response.Reply)
	}
	if err == nil && response.Status == fsm.StatusOutOfFuel {
		c.exhausted[m.Title()] = true
	}
	if !m.Query && m.Change == 0 && !c.updated {
		c.updated = callresult.Of(ended, response.Reply, nil) == callresult.Succeeded
	}
	return ended, reason
}

// anyUpdated reports whether an update has succeeded.
func (c *calls) anyUpdated() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.updated
}

// nothingDone returns an explanation if no update has succeeded, and nothing otherwise.
func (c *calls) nothingDone() wording.Text {
	c.mu.Lock()
	defer c.mu.Unlock()
	return noSuccess(c.counts.List())
}

// noSuccess counts errors even for calls that the user has named: a drill needs a state to recover.
func noSuccess(calls []check.CallCount) wording.Text {
	noneDone, allErrors, _ := check.Shortfalls(calls)
	if len(allErrors) > 0 {
		return allErrors
	}
	return noneDone
}

// noteDisaster starts counting the messages after the disaster.
func (c *calls) noteDisaster() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.since = check.CallCounts{}
}

// warnings names the parts of the user's program that a passed drill has not seen working.
func (c *calls) warnings() []wording.Text {
	if why := c.nothingDone(); len(why) > 0 {
		return []wording.Text{why}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	_, _, all := check.Shortfalls(c.counts.List())
	if why := noSuccess(c.since.List()); len(why) > 0 {
		all = append(all, wording.Format("after the disaster, %s", why))
	}
	return all
}

// successes says how many calls of each method have succeeded, or returns "" if there were none.
func (c *calls) successes() string {
	load := &workload.Load{Modules: c.modules}
	h := history.Header{Canisters: load.Canisters(), GoMethods: workload.HeaderGoMethods(load)}
	return strings.TrimSpace(check.SuccessesOf(c.list(), &h).Sentence())
}

// list returns the outcomes by method.
func (c *calls) list() []check.CallCount {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.counts.List()
}

// Replied returns how many of the messages to the user's canisters got a reply, and how many were sent.
func (r *Result) Replied() (replied, sent uint64) {
	for _, c := range r.Calls {
		if sent += c.Calls; c.Ended == fsm.StatusReplied.String() {
			replied += c.Calls
		}
	}
	return replied, sent
}

// callNext sends the next message to the user's canisters and counts its outcome. No outcome fails the drill, since a
// canister may refuse a message.
func (r *harness) callNext() {
	m, answered, ok := r.calls.next()
	if !ok {
		answered(fsm.Result{})
		return
	}

	response, err := r.send(&m)
	answered(fsm.Result{Status: response.Status, Reply: response.Reply})
	if r.calls.count(&m, &response, err); err == nil {
		r.sampleProperties()
	}
}

// send sends a query, an update or a change of a canister, without a client session, and returns the response.
func (r *harness) send(m *workload.Message) (node.Response, error) {
	ctx, cancel := context.WithTimeout(node.WithCaller(r.ctx, m.Caller), r.timeout)
	defer cancel()
	switch {
	case m.Query:
		return r.client.Query(ctx, m.Canister, m.Method, m.Arg)
	case m.Change == 0:
		return r.client.Update(ctx, m.Canister, m.Method, m.Arg)
	}
	change, err := m.Replicated(r.calls.modules)
	if err != nil {
		return node.Response{}, fmt.Errorf("%s: %w", m.Title(), err)
	}
	return r.client.Change(sender.Unchecked(ctx), m.Canister, change)
}
