package fsm

import (
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/ic/rejects"
)

// LogRecord is a line that a canister printed in a round, or the text of a trap.
type LogRecord struct {
	// Index counts the canister's records from 0, since the machine was created.
	Index uint64
	// Time is the round's time.
	Time int64
	Text string
}

// Each canister's log keeps as many of its newest records as fit in logBytes. The size of a record is the length of its
// text plus logRecordBytes.
const (
	logBytes       = 32 << 10
	logRecordBytes = 32
)

// canisterLogs holds the records that fetch_canister_logs returns. They are not replicated state: a machine has only
// the records of the rounds that it has applied itself, and keeps none unless Config.CanisterLog is set.
type canisterLogs struct {
	mu   sync.Mutex
	logs map[CanisterID]*canisterLog
	off  bool
}

type canisterLog struct {
	records []LogRecord
	next    uint64
	bytes   int
}

func (c *canisterLogs) add(id CanisterID, time int64, text string) {
	if most := logBytes - logRecordBytes; len(text) > most {
		text = string([]byte(text[:most]))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.off {
		return
	}
	if c.logs == nil {
		c.logs = map[CanisterID]*canisterLog{}
	}
	l := c.logs[id]
	if l == nil {
		l = new(canisterLog)
		c.logs[id] = l
	}
	l.records = append(l.records, LogRecord{Index: l.next, Time: time, Text: text})
	l.next++
	for l.bytes += len(text) + logRecordBytes; l.bytes > logBytes; {
		l.dropOldest()
	}
}

func (l *canisterLog) dropOldest() {
	l.bytes -= len(l.records[0].Text) + logRecordBytes
	l.records[0].Text = ""
	l.records = l.records[1:]
}

// nextIndex returns the index that the canister's next record will get.
func (c *canisterLogs) nextIndex(id CanisterID) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.logs[id]; l != nil {
		return l.next
	}
	return 0
}

// purge removes the canister's records with an index below end. Indexes are not used again.
func (c *canisterLogs) purge(id CanisterID, end uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for l := c.logs[id]; l != nil && len(l.records) > 0 && l.records[0].Index < end; {
		l.dropOldest()
	}
}

// disable empties all logs for good. An Explorer could not restore them with a state.
func (c *canisterLogs) disable() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.logs, c.off = nil, true
}

func (c *canisterLogs) drop(id CanisterID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.logs, id)
}

// Logs returns a canister's newest log records. They are not part of the state, so they may include records of rounds
// after the view's.
func (v *StateView) Logs(id CanisterID) []LogRecord { return v.machine.logs.of(id) }

func (c *canisterLogs) of(id CanisterID) []LogRecord {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.logs[id]; l != nil {
		return slices.Clone(l.records)
	}
	return nil
}

// logOf returns the destination of a canister's debug output in this round, or nil if it is discarded.
func (w *roundWork) logOf(id CanisterID) func(string) {
	m, time := w.machine, w.next.Time
	if m.cfg.CanisterLog == nil {
		return nil
	}
	return func(text string) {
		m.logs.add(id, time, text)
		if m.cfg.RoundLog != nil {
			m.cfg.RoundLog(id, time, text)
		} else {
			m.cfg.CanisterLog(id, text)
		}
	}
}

// logTrap adds the outcome's text to the canister's log if the execution trapped or ran out of fuel.
func (w *roundWork) logTrap(id CanisterID, o *canister.Outcome) {
	if w.machine.cfg.CanisterLog == nil || o.Status != canister.Trapped && o.Status != canister.OutOfFuel {
		return
	}
	text := o.Text
	if w.next.Rules >= logRules {
		text = rejects.LoggedTrap(text)
	}
	w.machine.logs.add(id, w.next.Time, "[TRAP]: "+text)
}

// logHookTrap is like logTrap, for an installation or upgrade. Their traps are logged from Rules5 on.
func (w *roundWork) logHookTrap(id CanisterID, o *canister.Outcome) {
	if w.next.Rules >= logRules {
		w.logTrap(id, o)
	}
}
