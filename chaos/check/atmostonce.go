package check

import "github.com/lockstep-raft/lockstep/chaos/history"

const onceDoc = `A message of a session runs at most once, with the same round and reply on all replicas. An
acknowledged message has run in the round that its response names. A refused message never runs, nor does one that no
client has sent. A message with an unknown outcome may or may not have run. No session number is issued twice. After
a restore, a message that ran after the backup may run again, and a session that was opened after it runs nothing.
The same holds for a signed request. Its certificate names no round, so only its reply or rejection is compared, and a
reply needs an execution on a replica that ran throughout the call. Judged by invoked, returned, executed, applied and
rolled-back events. Other messages outside sessions are not tracked.`

// once checks that each session message executes at most once, and that an acknowledged one did execute.
type once struct {
	suite    *Suite
	messages *table[messageState]
	// sent maps each session to the highest sequence number that its client has sent.
	sent map[uint64]uint64
	// sessions holds the opened sessions by number.
	sessions map[uint64]*session
	// calls holds the in-flight calls that belong to a session.
	calls map[uint64]message
	// executed is the set of rounds for which an Executed event was recorded.
	executed *table[struct{}]
	checked  uint64
	// known counts all messages seen so far. missing is the earliest violation of the form "acknowledged but never
	// executed", or nil; see the method look.
	known   uint64
	missing *Violation
	// certificates holds the certified replies for which no Executed event has been seen yet.
	certificates certificates
}

type message struct{ session, sequence uint64 }

func (m message) key() rowKey { return rowKey{m.session, m.sequence} }

func (m message) String() string { return history.MessageName(m.session, m.sequence) }

// messageState tracks one session message. ran is the event of its execution, acknowledged that of its acknowledgement,
// and refused that of its latest refusal. hopeful counts the attempts to send it that were not refused, and so may have
// taken effect.
type messageState struct {
	number            uint64 // the value of once.known when the message was first seen
	since             uint64 // the position in the history at which it was first seen
	ran, acknowledged history.Event
	hopeful           int
	refused           history.Event
}

func codeMessageState(c *coder, f *messageState) {
	hopeful := uint64(f.hopeful)
	c.uints(&f.number, &f.since, &hopeful)
	f.hopeful = int(hopeful)
	c.event(&f.ran)
	c.event(&f.acknowledged)
	c.event(&f.refused)
}

func startOnce(s *Suite) checker {
	return &once{suite: s, messages: newTable(codeMessageState), sent: map[uint64]uint64{},
		sessions: map[uint64]*session{}, calls: map[uint64]message{},
		executed:     newTable(func(*coder, *struct{}) {}),
		certificates: certificates{suite: s, witnesses: map[uint8]witnessedRounds{}, later: map[uint64]uint64{}}}
}

func (c *once) observe(e *history.Event) *Violation {
	if v := c.certificates.observe(e); v != nil {
		return v
	}
	switch e.Kind {
	case history.Invoked:
		if e.Class == history.Update && e.Session != 0 {
			m := message{e.Session, e.Sequence}
			c.sent[m.session] = max(c.sent[m.session], m.sequence)
			c.calls[e.Op] = m
			f := c.fate(m)
			f.hopeful++
			c.messages.put(m.key(), f)
		}
	case history.Returned:
		if e.Session != 0 {
			return c.opened(e)
		}
		if m, ok := c.calls[e.Op]; ok {
			delete(c.calls, e.Op)
			f := c.fate(m)
			v := c.returned(e, m, &f)
			c.messages.put(m.key(), f)
			return v
		}
	case history.Executed:
		c.executed.put(keyOf(e.Round), struct{}{})
		if e.Session != 0 && e.Ran != 0 {
			return c.ran(e, message{e.Session, e.Sequence})
		}
	}
	return nil
}

// observeCommand implements commandChecker. It compares only the rounds of acknowledgements: a command may use one
// number for two calls, and sees replies in JSON.
func (c *once) observeCommand(e *history.Event) *Violation {
	if e.Kind == history.Invoked && e.Class == history.Update && e.Session != 0 && e.Sequence != 0 {
		c.calls[e.Op] = message{e.Session, e.Sequence}
	}
	m, known := c.calls[e.Op]
	if e.Kind != history.Returned || !known {
		return nil
	}

	delete(c.calls, e.Op)
	if e.Outcome != history.OK || e.Ran == 0 {
		return nil
	}
	acknowledgement := *e
	acknowledgement.Digest = 0
	f := c.fate(m)
	v := c.acknowledged(&acknowledgement, m, &f)
	c.messages.put(m.key(), f)
	return v
}

// fate returns a copy of a message's state, or a new state. The caller stores it in c.messages.
func (c *once) fate(m message) messageState {
	f, ok := c.messages.get(m.key())
	if !ok {
		c.forget()
		c.known++
		f = messageState{number: c.known, since: c.suite.totals.Events}
	}
	return f
}

// forget bounds memory use. When 2 × Config.Window messages are tracked, it checks the older half a last time and drops
// it.
func (c *once) forget() {
	window := c.suite.cfg.Window
	if uint64(c.messages.len()) < 2*window {
		return
	}
	for k, f := range c.messages.all() {
		if f.number+window <= c.known {
			c.look(k, &f)
			c.messages.delete(k)
		}
	}
	c.executed.deleteFunc(func(round rowKey) bool { return round.number+window < c.suite.truth.Newest() })
}

func (c *once) returned(e *history.Event, m message, f *messageState) *Violation {
	switch e.Outcome {
	case history.Refused:
		f.hopeful--
		f.refused = *e
		if f.hopeful == 0 && f.ran.Ran != 0 {
			return broken(e, "%s was refused by every call and ran in round %d", m,
				f.ran.Ran).against(f.ran)
		}
	case history.OK:
		return c.acknowledged(e, m, f)
	}
	return nil
}

func (c *once) acknowledged(e *history.Event, m message, f *messageState) *Violation {
	switch {
	case e.Ran != 0:
		c.checked++
	case !certified(e, m):
		return nil
	case f.ran.Ran != 0:
		c.countCertified(e, &f.ran)
	case e.Text == replied: // the state machine may reject a request without running it
		c.certificates.expect(m, f, e)
	}
	if a := f.acknowledged; a.Ran != 0 && e.Ran != 0 && a.Ran != e.Ran {
		return broken(e, "%s was acknowledged twice: as run in round %d and in round %d", m,
			a.Ran, e.Ran).against(a)
	}
	f.acknowledged = *e
	return c.compare(e, m, f)
}

// certified reports whether e carries the result of a signed request but no round number. That is the case for a result
// that the client read from a certificate.
func certified(e *history.Event, m message) bool {
	return history.IsRequest(m.session) && e.Round == 0 && e.Digest != 0
}

// countCertified increments c.checked if the certified result ack can be compared with the execution ran. That needs
// ran's digest and, if ack is AnyRejection, ran's text.
func (c *once) countCertified(ack, ran *history.Event) {
	if ran.Digest != 0 && (ack.Digest != history.AnyRejection || ran.Text != "") {
		c.checked++
	}
}

func (c *once) ran(e *history.Event, m message) *Violation {
	if v := c.inSession(e); v != nil {
		return v
	}
	if newest, ok := c.sent[m.session]; ok && m.sequence > newest {
		return broken(e, "%s ran in round %d and no client has sent it", m, e.Round)
	}
	f := c.fate(m)
	if f.hopeful == 0 && f.refused.Kind != 0 {
		return broken(e, "%s ran in round %d after every call of it was refused", m,
			e.Ran).against(f.refused)
	}
	switch known := f.ran; {
	case known.Ran == 0:
		f.ran = *e
		c.messages.put(m.key(), f)
		if c.certificates.executed(m); certified(&f.acknowledged, m) {
			c.countCertified(&f.acknowledged, e)
		}
	case known.Ran != e.Ran:
		return broken(e, "%s ran twice: in round %d on node %d and in round %d on node %d", m,
			known.Ran, known.Node, e.Ran, e.Node).against(known)
	case known.Digest != 0 && e.Digest != 0 && known.Digest != e.Digest:
		return broken(e, "%s has the reply %s on node %d and %s on node %d", m,
			known.Digest, known.Node, e.Digest, e.Node).against(known)
	}
	return c.compare(e, m, &f)
}

// compare compares the client's acknowledgement with the recorded execution.
func (c *once) compare(e *history.Event, m message, f *messageState) *Violation {
	ack, ran := f.acknowledged, f.ran
	other := ran
	if e.Kind == history.Executed {
		other = ack
	}
	switch {
	case ran.Ran == 0:
	case ack.Ran != 0 && ack.Ran != ran.Ran:
		return broken(e, "%s was acknowledged as run in round %d and ran in round %d on node %d", m, ack.Ran,
			ran.Ran, ran.Node).against(other)
	case certified(&ack, m) && ack.Digest == history.AnyRejection:
		if ran.Text == replied {
			return broken(e, "%s was certified as rejected and replied on node %d", m, ran.Node).against(other)
		}
	case ack.Digest != 0 && ran.Digest != 0 && ack.Digest != ran.Digest:
		return broken(e, "%s was answered with the reply %s, node %d has %s", m, ack.Digest,
			ran.Node, ran.Digest).against(other)
	}
	return nil
}

// look checks a message that was acknowledged as run in some round, but has no recorded execution. That is a violation
// if other executions were recorded for that round. The earliest such violation is kept in c.missing.
func (c *once) look(k rowKey, f *messageState) {
	ack := f.acknowledged
	if ack.Ran == 0 || f.ran.Ran != 0 || !c.executed.has(keyOf(ack.Ran)) {
		return
	}
	v := broken(&ack, "%s was acknowledged as run in round %d and is not among the messages that ran in it",
		message{k.series, k.number}, ack.Ran)
	if c.missing == nil || v.At < c.missing.At || v.At == c.missing.At && v.Calls[0] < c.missing.Calls[0] {
		c.missing = v
	}
}

func (c *once) finish() Finding {
	f := seen(c.checked, "acknowledged messages checked")
	for k, fate := range c.messages.all() {
		c.look(k, &fate)
	}
	if c.missing != nil {
		c.suite.absent(&f, c.missing)
	}
	return f
}
