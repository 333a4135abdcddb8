package check

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// Moment is the result of a search for a failed run's point of no return, the first time At from which every
// continuation of the run fails. An incident, below, is any event that is not part of the normal processing of a
// message, such as a crash, a vote or a failed write.
type Moment struct {
	At time.Duration
	// Start is set if At is the time of the run's first event, so that the run fails however it continues.
	Start bool
	// Events holds the history and the incidents of the failed run, ordered by time. Violation is the violation that
	// was found first in it.
	Events    []history.Event
	Violation Violation
	// Doomed holds the incidents of a rerun that had no further faults after At and still failed. Escaped holds those
	// of the last rerun that had no further faults after some earlier time and passed.
	Doomed, Escaped []history.Event
}

// atOnce is the longest delay after which an event still counts as an immediate effect of a message.
const atOnce = 50 * time.Millisecond

// Certain returns a description of the point of no return, with the few events that explain it.
func (m *Moment) Certain() *Certain {
	// A false property ends the run at once. Later events belong to the shutdown, and have not led to the violation.
	if m.Violation.Checker == Properties {
		cut := *m
		cut.Events = slices.DeleteFunc(slices.Clone(m.Events), func(e history.Event) bool {
			return e.At > max(m.Violation.At, m.At)
		})
		m = &cut
	}

	c := &Certain{At: m.At, Events: m.deciding(), Start: m.Start}
	if m.Start {
		c.Next = m.last(func(e *history.Event) bool { return m.isEvidence(*e) && m.gravity(e) > 0 })
		return c
	}
	wrong := false // the violation is about an entry of the moment
	for i := range c.Events {
		e := &c.Events[i]
		if e.Kind == history.Invoked && e.Class == history.Update && c.Entry == nil {
			c.Entry = m.entryOf(e)
			e = cmp.Or(c.Entry, e)
		}
		wrong = wrong || slices.ContainsFunc(m.Violation.Evidence, func(v history.Event) bool { return ofEntry(e) && ofEntry(&v) && v.Index == e.Index })
	}
	if c.Entry != nil && !wrong {
		c.Sequels = m.sequels(c.Entry)
	}
	if c.Entry == nil && !wrong {
		c.Entry = m.first(func(e *history.Event) bool { return ofEntry(e) && m.followsAtOnce(e) && m.isEvidence(*e) })
	}
	if !slices.ContainsFunc(c.Events, m.isEvidence) {
		c.Next = cmp.Or(m.consequence(), m.nextBadWrite())
	}
	if wrong && c.Next != nil && !m.isEvidence(*c.Next) { // it only happened at the same time
		c.Next = nil
	}
	c.Origin = m.origin(c, wrong)
	return c
}

// ofEntry reports whether e is an Appended, Applied or Executed event. In these, Index identifies a log entry.
func ofEntry(e *history.Event) bool {
	return e.Kind == history.Appended || e.Kind == history.Applied || e.Kind == history.Executed
}

func (m *Moment) isEvidence(e history.Event) bool { return slices.Contains(m.Violation.Evidence, e) }

func (m *Moment) followsAtOnce(e *history.Event) bool { return e.At > m.At && e.At-m.At <= atOnce }

// byGravity lists the kinds of events that can cause a run to fail, from least to most severe. It omits kinds that only
// report a failure.
var byGravity = []history.Kind{history.Appended, history.Applied, history.Returned, history.Invoked, history.FaultEnd, history.Note, history.Voted, history.Configured, history.Published,
	history.Compacted, history.InstallSent, history.InstallBegin, history.RoleChanged, history.Truncated, history.Started, history.Stopped, history.InstallFailed,
	history.Installed, history.CheckpointUnread, history.CheckpointRefused, history.Damaged, history.Crashed, history.Panicked, history.FaultBegin}

// gravity ranks an event by severity; 0 means irrelevant. The violation's evidence and notes on failed writes rank
// highest.
func (m *Moment) gravity(e *history.Event) int {
	rank := 1 + slices.Index(byGravity, e.Kind)
	if isBadWrite(e) || rank > 0 && m.isEvidence(*e) {
		return 1 + len(byGravity)
	}
	return rank
}

// idleCalls returns a predicate that matches the client events to ignore when explaining the violation. These are the
// responses, queries and refused calls, except those of calls that the violation involves.
func (m *Moment) idleCalls() func(*history.Event) bool {
	accused, refused := map[uint64]bool{}, map[uint64]bool{}
	for i := range m.Events {
		switch e := &m.Events[i]; {
		case e.Outcome == history.Refused:
			refused[e.Op] = true
		case e.Kind == history.Invoked:
			accused[e.Op] = slices.Contains(m.Violation.Calls, e.Op) || e.Session != 0 &&
				slices.ContainsFunc(m.Violation.Evidence, func(v history.Event) bool { return v.Session == e.Session && v.Sequence == e.Sequence })
		}
	}
	return func(e *history.Event) bool {
		return e.Op != 0 && !accused[e.Op] && (e.Class != history.Update || refused[e.Op])
	}
}

// deciding returns the three most severe events, at most, that happened at m.At. If nothing relevant happened then, it
// uses the last earlier time with relevant events. Of several similar notes it keeps one.
func (m *Moment) deciding() (events []history.Event) {
	const most = 3
	idle := m.idleCalls()
	for _, e := range m.Events {
		if e.At > m.At || idle(&e) || m.gravity(&e) == 0 {
			continue
		}
		if len(events) > 0 && events[0].At < e.At {
			events = events[:0]
		}
		if e.Kind != history.Note || !slices.ContainsFunc(events, func(known history.Event) bool { return traitOf(&known) == traitOf(&e) }) {
			events = append(events, e)
		}
	}
	ranked := slices.SortedStableFunc(slices.Values(events), func(a, b history.Event) int { return m.gravity(&b) - m.gravity(&a) })
	return slices.DeleteFunc(events, func(e history.Event) bool { return slices.Index(ranked, e) >= most })
}

// entryOf returns the Appended event of the log entry that holds a client's call, on the replica that received the
// call. If no replica ran the call, it returns the next entry that the replica wrote. It returns nil if the replica
// wrote none within atOnce.
func (m *Moment) entryOf(call *history.Event) *history.Event {
	written := func(e *history.Event) bool {
		return e.Kind == history.Appended && e.Node == call.Node && e.At > call.At && e.At-call.At <= atOnce
	}
	next := m.first(written)
	if next == nil {
		return nil
	}
	ran := m.first(func(e *history.Event) bool {
		return e.Index >= next.Index && (e.Op == call.Op || e.Kind == history.Executed && e.Session == call.Session && e.Sequence == call.Sequence)
	})
	if ran == nil {
		return next
	}
	return m.first(func(e *history.Event) bool { return written(e) && e.Index == ran.Index })
}

// sequels returns the Appended events of the entries that the same replica wrote and applied immediately after entry.
// It stops before the first entry with an Executed event, so the result holds only rounds that complete no client
// message, such as those that run inter-canister calls.
func (m *Moment) sequels(entry *history.Event) (found []history.Event) {
	for index := entry.Index + 1; ; index++ {
		at := func(kind history.Kind) *history.Event {
			return m.first(func(e *history.Event) bool { return e.Kind == kind && e.Index == index && e.Node == entry.Node })
		}
		written := at(history.Appended)
		if written == nil || !m.followsAtOnce(written) || at(history.Applied) == nil || at(history.Executed) != nil {
			return found
		}
		found = append(found, *written)
	}
}

// consequence returns the most severe later event that was caused by what happened at m.At, or nil. A similar event
// must occur in m.Doomed, the rerun that also failed, which rules out later faults and calls as the cause. The event
// must also either follow m.At immediately, or have no counterpart in m.Escaped, the rerun that did not fail.
func (m *Moment) consequence() (gravest *history.Event) {
	doomed, escaped := m.traits(m.Doomed), m.traits(m.Escaped)
	least := 0
	for i := range m.Events {
		e := &m.Events[i]
		if e.At <= m.At || e.At > max(m.Violation.At, m.At+atOnce) || e.Kind == history.FaultEnd || m.gravity(e) <= least {
			continue
		}
		if t := traitOf(e); doomed[t] && (m.followsAtOnce(e) || !escaped[t]) {
			gravest, least = e, m.gravity(e)
		}
	}
	return gravest
}

// isBadWrite reports whether an event records a log write that failed or hung.
func isBadWrite(e *history.Event) bool { return e.Kind == history.Note && e.Index != 0 }

// nextBadWrite returns the first failed or hung log write after m.At if the violation is of liveness, and nil
// otherwise. It is a fallback for consequence, since the rerun in m.Doomed may have stalled in a different way.
func (m *Moment) nextBadWrite() *history.Event {
	return m.first(func(e *history.Event) bool { return m.Violation.Checker == "liveness" && e.At > m.At && isBadWrite(e) })
}

// trait is the part of an event that is compared to find similar events in different runs.
type trait struct {
	kind history.Kind
	role history.Role
	node uint8
	note string // the text of a Note, with its digits removed
}

func traitOf(e *history.Event) trait {
	t := trait{kind: e.Kind, role: e.Role, node: e.Node}
	if e.Kind == history.Note {
		t.note = strings.Join(strings.FieldsFunc(e.Text, unicode.IsDigit), "")
	}
	return t
}

// traits returns the set of traits of the events in incidents that happened after m.At.
func (m *Moment) traits(incidents []history.Event) map[trait]bool {
	found := map[trait]bool{}
	for i := range incidents {
		if e := &incidents[i]; e.At > m.At {
			found[traitOf(e)] = true
		}
	}
	return found
}

func (m *Moment) first(is func(*history.Event) bool) *history.Event {
	for i := range m.Events {
		if is(&m.Events[i]) {
			return &m.Events[i]
		}
	}
	return nil
}

func (m *Moment) last(is func(*history.Event) bool) *history.Event {
	for i := len(m.Events) - 1; i >= 0; i-- {
		if is(&m.Events[i]) {
			return &m.Events[i]
		}
	}
	return nil
}
