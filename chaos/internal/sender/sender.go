// Package sender is the client of a real or simulated chaos run. It chooses and paces the messages, keeps the session,
// and retries an unanswered update a few times. A Line carries its calls to the cluster. The package also sets a
// canister's limits, and converts results into history events.
package sender

import (
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
)

// Line is one client's connection to a cluster. It chooses the replica and records each call. Only the goroutine of
// Client.Run calls it.
type Line interface {
	// Pause waits before the next message, for at least this long. It returns false if the client must stop.
	Pause(time.Duration) bool
	// BackOff waits before a retry. It returns false if the client should not retry.
	BackOff() bool
	// OpenSession returns 0 if it fails.
	OpenSession() fsm.SessionID
	// Update sends a message once.
	Update(fsm.Message) (status fsm.Status, answered bool)
	// Duplicate resends a message that was already answered.
	Duplicate(fsm.Message)
	Query(fsm.Query, history.Class)
	// Result returns the result of the last Update or Query. Its status is 0 if that had none.
	Result() fsm.Result
	// SendSigned sends a signed call or query once, and reports whether it was answered.
	SendSigned(*Request) bool
}

// maxTries is the maximum number of attempts to send one message.
const maxTries = 6

// Client sends messages, one at a time.
type Client struct {
	Work   *Work
	Line   Line
	Random *rand.Rand
	// Next returns this client's next message of the workload.
	Next func() workload.Message
	// Answered, if not nil, receives the result of each message from Next.
	Answered func(fsm.Result)

	session  fsm.SessionID
	sequence uint64
}

// Run sends messages until Line.Pause returns false. It fails if the workload cannot build a message.
func (c *Client) Run() error {
	spec := &c.Work.Spec
	for c.Line.Pause(c.pause()) {
		switch x := c.Random.Float64(); {
		case x < spec.Queries:
			c.Read()
		case x < spec.Queries+spec.Stale:
			c.Line.Query(queryOf(c.generateQuery()), history.StaleQuery)
		case c.Work.traffic.isHeld():
			time.Sleep(time.Millisecond) // a plan without a rate has no pauses
		default:
			result, err := c.send(c.Next())
			if err != nil {
				return err
			}
			if c.Answered != nil {
				c.Answered(result)
			}
		}
	}
	return nil
}

// Read sends one linearizable query of the workload.
func (c *Client) Read() { c.query(c.generateQuery()) }

// pause returns a random delay before the next message, or 0 if the plan has no rate.
func (c *Client) pause() time.Duration {
	spec := &c.Work.Spec
	if spec.Rate <= 0 {
		return 0
	}
	return time.Duration(c.Random.ExpFloat64() * float64(spec.Clients) / spec.Rate * float64(time.Second))
}

func (c *Client) generateQuery() workload.Message {
	return c.Work.Queries[c.Random.IntN(len(c.Work.Queries))]
}

func (c *Client) query(m workload.Message) {
	if m.Signer != "" {
		c.Line.SendSigned(c.newRequest(m))
	} else {
		c.Line.Query(queryOf(m), history.Query)
	}
}

// send sends a message of the workload, and returns its result. The status is 0 if there is none, or if the message is
// signed. An update goes into the client's session, unless it is signed.
func (c *Client) send(m workload.Message) (fsm.Result, error) {
	traffic := &c.Work.traffic
	if m.Query {
		traffic.noteQuery(m)
		c.query(m)
		if m.Signer != "" {
			return fsm.Result{}, nil
		}
		return c.Line.Result(), nil
	}

	traffic.inFlight.Add(1)
	traffic.updates.Add(1)
	defer traffic.inFlight.Add(-1)
	if m.Signer != "" {
		c.sendSigned(c.newRequest(m))
		return fsm.Result{}, nil
	}
	msg, err := m.Replicated(c.Work.Modules)
	if err != nil {
		return fsm.Result{}, err
	}
	result := c.update(&msg)
	if msg.Session == 0 {
		return result, nil
	}

	answered := result.Status != 0 && result.Status != fsm.StatusSessionExpired
	if answered && c.Random.Float64() < c.Work.Spec.Duplicates {
		c.Line.Duplicate(msg)
	}
	if share := c.Work.Spec.Sessions; share > 0 && c.Random.Float64() < share {
		c.session = 0
	}
	return result, nil
}

// openSession tries as often as for a message. The first try usually meets a follower, and giving up would drop the
// workload's first messages, which often set up the state for all others.
func (c *Client) openSession() {
	c.session = c.Line.OpenSession()
	for try := 1; c.session == 0 && try < maxTries && c.Line.BackOff(); try++ {
		c.session = c.Line.OpenSession()
	}
	c.sequence = 0
}

// update numbers msg in the client's session, and sends it until it is answered or has had its tries.
func (c *Client) update(msg *fsm.Message) fsm.Result {
	if c.session == 0 {
		if c.openSession(); c.session == 0 {
			return fsm.Result{}
		}
	}
	c.sequence++
	msg.Session, msg.Sequence = c.session, c.sequence

	status, answered := c.Line.Update(*msg)
	for try := 1; !answered && try < maxTries && c.Line.BackOff(); try++ {
		status, answered = c.Line.Update(*msg)
	}
	if !answered {
		return fsm.Result{}
	}
	if status == fsm.StatusSessionExpired {
		c.session = 0
	}
	return c.Line.Result()
}
