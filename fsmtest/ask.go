package fsmtest

import (
	"bytes"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// linearizabilityCheck is the linearizability check of the clients' responses. It only holds the texts for reporting a
// failure; checkCalls does the checking.
var linearizabilityCheck = &check{
	name:     "clients",
	headline: "in a simulated cluster, clients get answers that no order of their operations explains",
	sides:    [2]string{"from the model", "from the cluster"},
	reason: "An operation must see the effects of all that completed before it began. Only overlapping operations " +
		"may be reordered.\n" +
		"A replica's own memory may be behind, also a leader's: wait for raft.Barrier before a read.",
	alwaysExplain: true,
}

// clientTimeout is how long a client waits for a response. An Apply may never finish if its replica loses power.
const clientTimeout = time.Minute

// runOperation runs the client operation of step s, whose index in the scenario is at, and records it in c.calls. It
// sends the operation to the replica that the step names, or else to the leader, and retries on the leader if the
// replica refuses it.
func (c *cluster) runOperation(s step, at int) {
	call := &request{operation: s.data, ended: never, step: at}
	c.locked(func() {
		c.logicalTime++
		call.began = c.logicalTime
		c.calls = append(c.calls, call)
	})
	var named *incarnation
	if s.member > 0 {
		named = c.members[s.member-1].ready()
	}
	for until := time.Now().Add(electionWait); time.Now().Before(until) && !c.hasFailed(); {
		inc, changed := named, c.leadershipChanged()
		if named = nil; inc == nil {
			inc = c.leader()
		}
		if inc == nil {
			select {
			case <-changed:
			case <-time.After(20 * time.Millisecond):
			}
			continue
		}
		answer, err := inc.execute(s.data)
		if err == nil {
			c.locked(func() {
				c.logicalTime++
				call.ended, call.answer, call.replica = c.logicalTime, answer, inc.member.number
			})
		}
		if !errors.Is(err, errRefused) {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

var (
	errRefused    = errors.New("the replica has not done it")
	errUnanswered = errors.New("its outcome is unknown")
)

// reply is the outcome of an operation.
type reply struct {
	answer *image.Image
	err    error
}

// execute performs a client operation on this replica and returns the response. It returns errRefused if the operation
// certainly had no effect. Any other error means that the outcome is unknown; errUnanswered is for a timeout or a
// crash.
func (inc *incarnation) execute(operation []byte) (*image.Image, error) {
	role, term := inc.raft.State(), inc.raft.CurrentTerm()
	replies := make(chan reply, 1)
	go func() { replies <- inc.executeRecovering(bytes.Clone(operation)) }()
	var r reply
	select {
	case r = <-replies:
	case <-inc.dead:
	case <-time.After(clientTimeout):
		return nil, errUnanswered
	}
	if inc.isDead() {
		return nil, errUnanswered
	}
	// If the replica was not the leader at any time during the call, the failed operation had no effect.
	if r.err != nil && role != raft.Leader && inc.raft.State() == role && inc.raft.CurrentTerm() == term {
		return nil, errRefused
	}
	return r.answer, r.err
}

func (inc *incarnation) isDead() bool {
	select {
	case <-inc.dead:
		return true
	default:
		// raftguard has stopped the replica: raft may still respond, but no entry reaches the state machine.
		return inc.fence.Err() != nil
	}
}

func (inc *incarnation) executeRecovering(operation []byte) (r reply) {
	defer func() {
		// Ignore a panic after a power loss: the state machine may already be closed.
		if p := recover(); p != nil && !inc.isDead() {
			r.err = fmt.Errorf("panic: %v", p)
			inc.member.cluster.recordFailure(inc, "Client.Do", nil, r.err, callers(debug.Stack()))
		}
	}()
	answer, err := inc.do(operation)
	if err != nil {
		return reply{err: err}
	}
	return reply{answer: inc.member.cluster.runner.rule.Reply(answer)}
}

func (inc *incarnation) do(operation []byte) (any, error) {
	if do := inc.member.cluster.runner.Client.Do; do != nil {
		return do(inc.raft, inc.machine, operation)
	}
	future := inc.raft.Apply(operation, time.Second)
	err := future.Error()
	inc.guards.Applied(future)
	if err != nil {
		return nil, err
	}
	return future.Response(), nil
}

func (rn *runner) checkCalls(c *cluster, s script) *finding {
	if len(c.calls) == 0 {
		return nil
	}
	wrong, decided := rn.checkLinearizable(c.calls)
	rn.addTally(tallyCalls(c.calls, decided))
	if wrong == nil {
		return nil
	}
	return &finding{check: linearizabilityCheck, where: inAnswers, script: s, call: wrong.request,
		differences: rn.differences(answerRoot, nil, wrong.want, wrong.answer)}
}

// describeCall returns the text that a report appends to step number at: which replica answered the step's client
// operation, and with what. It returns "" if the step is not a client operation.
func (c *cluster) describeCall(at int) string {
	i := slices.IndexFunc(c.calls, func(call *request) bool { return call.step == at })
	if i < 0 {
		return ""
	}
	call, after := c.calls[i], ""
	if call.answer == nil {
		return ": no answer"
	}
	for _, other := range c.calls {
		if other.began > call.began && other.began < call.ended {
			after = fmt.Sprintf(", after step %d began", other.step+1)
		}
	}
	return fmt.Sprintf(": n%d answers %v%s", call.replica, call.answer, after)
}
