package outcall

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
)

const (
	// maxActive bounds the outcalls that are carried out at a time. Younger ones wait.
	maxActive = 64
	// stragglerTime is how long a leader waits for the other replicas once a majority has a response.
	stragglerTime = 2 * time.Second
	// askTimeout is the timeout for asking a peer for its results. Between two such requests, the leader pauses for a
	// fifth of the age of the youngest outcall that it asks about, clamped to between minAskPause and maxAskPause.
	askTimeout               = 5 * time.Second
	minAskPause, maxAskPause = 5 * time.Millisecond, 250 * time.Millisecond
)

// errSenderLost fails an outcall that may be sent only once, if the replica that was to send it can no longer report a
// result.
var errSenderLost = errors.New("the replica that was to send the request is lost; it may have been sent")

// coordinator is the leader's side of HTTP outcalls: it asks the replicas to send each request, collects their
// responses and proposes the result. Only the goroutine of Service.loop uses it; others pass it functions through
// events.
type coordinator struct {
	*Service
	events chan func()
	ended  chan struct{} // closed when the loop has ended
	calls  map[fsm.CallKey]*call
	peers  map[string]*peer
	// confirming is set while ServiceConfig.Confirm runs.
	confirming bool
}

// call is the leader's state for one pending outcall.
type call struct {
	fsm.Outcall
	began time.Time
	// quorate is the time at which a majority of the replicas had received a response, or zero before that.
	quorate time.Time
	results map[string]fsm.OutcallResult
	// absent marks the peers whose result is not worth waiting for: the last attempt to ask them failed or, for an
	// outcall that only one replica sends, they have not sent it.
	absent map[string]bool
	// proposing is set while the outcall's claim or result is being proposed.
	proposing bool
}

// peer is the leader's state for polling one replica for its results.
type peer struct {
	asking bool
	asked  time.Time
}

func newCoordinator(s *Service) *coordinator {
	return &coordinator{Service: s, events: make(chan func()), ended: make(chan struct{}),
		calls: map[fsm.CallKey]*call{}, peers: map[string]*peer{}}
}

// background runs the given function on a new goroutine. That function returns a callback, which the coordinator's own
// goroutine runs unless it has ended. Only the callback may use the coordinator's state.
func (c *coordinator) background(work func() (then func())) {
	// Adding to the group is safe even during Close: the calling loop is in the group, so Wait has not returned.
	c.group.Go(func() {
		then := work()
		select {
		case c.events <- then:
		case <-c.ended:
		}
	})
}

// step advances the oldest maxActive outcalls: it asks the voters for their results, and proposes those that are
// decided. It does nothing unless this replica leads.
func (c *coordinator) step() {
	if !c.Leads() {
		clear(c.calls)
		return
	}
	var active []*call
	for _, o := range c.Machine.Outcalls(maxActive) {
		if k := c.calls[o.Key]; k != nil {
			k.Claimed, active = o.Claimed, append(active, k)
		} else if !c.confirming {
			c.confirm()
		}
	}
	maps.DeleteFunc(c.calls, func(_ fsm.CallKey, k *call) bool { return !slices.Contains(active, k) })
	active = slices.DeleteFunc(active, func(k *call) bool { return k.proposing })
	voters := c.Voters()
	for _, id := range voters {
		c.ask(id, active)
	}
	for _, k := range active {
		c.advance(k, voters)
	}
}

// confirm checks in the background that this replica still leads and has applied everything committed. Only then does
// it start tracking the pending outcalls, so that a stale state never causes a request.
func (c *coordinator) confirm() {
	c.confirming = true
	c.background(func() func() {
		var current []fsm.Outcall
		if c.Confirm(c.ctx) == nil {
			current = c.Machine.Outcalls(maxActive)
		} else {
			time.Sleep(serviceTick)
		}
		return func() {
			c.confirming = false
			for _, o := range current {
				if c.calls[o.Key] == nil {
					c.calls[o.Key] = &call{Outcall: o, began: time.Now(), results: map[string]fsm.OutcallResult{},
						absent: map[string]bool{}}
				}
			}
		}
	})
}

// atMostOnce reports whether the request must not be sent twice: only one replica sends it, and its method is neither
// GET nor HEAD. The leader then commits a claim to the log before the request is sent.
func (k *call) atMostOnce() bool {
	return !k.Request.Replicated && k.Request.Method != "GET" && k.Request.Method != "HEAD"
}

// question returns what the leader should ask replica id about this outcall. It returns false if that replica has
// answered, or need not be asked. self is set if id is the leader.
func (k *call) question(id string, self bool) (question, bool) {
	_, answered := k.results[id]
	// Never ask for it to be sent. Once it is claimed, ask every replica for the result, since any of them may have
	// been the sender.
	if k.atMostOnce() {
		return question{Key: k.Key}, !answered && k.Claimed
	}
	return question{Key: k.Key, Send: true}, !answered && (self || k.Request.Replicated)
}

// ask asks replica id for its results of the active outcalls that it has not reported yet. A peer is asked in the
// background, and not again until a short pause has passed.
func (c *coordinator) ask(id string, active []*call) {
	var questions []question
	pause := maxAskPause
	for _, k := range active {
		if q, needed := k.question(id, id == c.ID); needed {
			questions, pause = append(questions, q), min(pause, max(time.Since(k.began)/5, minAskPause))
		}
	}
	if c.peers[id] == nil {
		c.peers[id] = &peer{}
	}
	switch p := c.peers[id]; {
	case questions == nil:
	case id == c.ID:
		c.note(id, questions, c.answer(questions), nil)
	case !p.asking && time.Since(p.asked) >= pause:
		p.asking = true
		c.background(func() func() {
			reports, err := c.askPeer(id, questions)
			return func() {
				p.asking, p.asked = false, time.Now()
				c.note(id, questions, reports, err)
			}
		})
	}
}

func (c *coordinator) askPeer(id string, questions []question) (reports []report, err error) {
	if c.Network == nil {
		return nil, errors.ErrUnsupported
	}
	text, _ := json.Marshal(questions) // these types always encode
	if text, err = c.Network.AskOutcalls(raft.ServerAddress(id), text, askTimeout); err == nil {
		err = json.Unmarshal(text, &reports)
	}
	if err != nil {
		c.Logger.Debug("a replica gave no results of outcalls", "peer", id, "err", err)
	}
	return reports, err
}

// note records the reports with which replica id has answered the questions, or err if asking it failed.
func (c *coordinator) note(id string, questions []question, reports []report, err error) {
	for _, q := range questions {
		k := c.calls[q.Key]
		if k == nil {
			continue
		}
		i := slices.IndexFunc(reports, func(r report) bool { return r.Key == q.Key })
		if k.absent[id] = err != nil || i < 0 && !q.Send; err == nil && i >= 0 && reports[i].Result != nil {
			k.results[id] = *reports[i].Result
		}
	}
}

// advance proposes the next log message for an outcall, if one is due: the claim that must precede a request that may
// be sent only once, or the result.
func (c *coordinator) advance(k *call, voters []string) {
	if k.atMostOnce() && !k.Claimed {
		c.propose(k, k.Key.ClaimMessage(), func() { c.answer([]question{{Key: k.Key, Send: true}}) })
		return
	}
	if result, decided := k.decide(voters, time.Now()); decided {
		if result.Code != 0 {
			c.Logger.Info("outcall rejected", "canister", uint64(k.Key.From), "reason", result.Text)
		}
		c.propose(k, k.Key.ResultMessage(result), func() {})
	}
}

// decide returns the outcall's result once enough replicas have reported theirs, and waiting for the others is not
// worthwhile.
func (k *call) decide(voters []string, now time.Time) (_ fsm.OutcallResult, decided bool) {
	var results []fsm.ReplicaResult
	responses, awaited, quorum := 0, 0, len(voters)/2+1
	for _, id := range voters {
		r, answered := k.results[id]
		switch {
		case answered:
			results = append(results, fsm.ReplicaResult{Replica: id, OutcallResult: r})
			if !r.Failed {
				responses++
			}
		case !k.absent[id]:
			awaited++
		}
	}
	if responses >= quorum && k.quorate.IsZero() {
		k.quorate = now
	}
	switch {
	case !k.Request.Replicated && results != nil:
		return results[0].OutcallResult, true
	case !k.Request.Replicated:
		return fsm.FailedOutcall(errSenderLost), k.atMostOnce() && awaited == 0
	case len(results) < quorum:
	case awaited == 0, responses+awaited < quorum, responses >= quorum && now.Sub(k.quorate) >= stragglerTime:
		return fsm.AgreeOnOutcall(results, quorum), true
	}
	return fsm.OutcallResult{}, false
}

// propose submits m, a claim or result for the outcall k, in the background. It calls the callback if the state machine
// accepts m. After a failure, the next call of step tries again.
func (c *coordinator) propose(k *call, m fsm.Message, accepted func()) {
	k.proposing = true
	c.background(func() func() {
		if status, err := c.Propose(c.ctx, m); err != nil {
			time.Sleep(serviceTick)
		} else if status == fsm.StatusReplied {
			accepted()
		}
		return func() { k.proposing = false }
	})
}
