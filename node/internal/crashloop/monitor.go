package crashloop

import (
	"os"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// reportedDeaths is the least number of deaths that is reported. One is common: any kill can fall into a round.
const reportedDeaths = 2

// Monitor keeps the record of one replica. Its methods are safe for concurrent use, and do nothing on a nil Monitor.
type Monitor struct {
	// replayed is set once the replica has passed the end of the log that it started with, or the Monitor is closed.
	replayed atomic.Bool
	report   atomic.Pointer[wire.CrashLoopReport]

	// mu guards the fields below.
	mu     sync.Mutex
	file   *os.File
	record record
	// last is the index of the stored log's last entry.
	last uint64
	// If blamesNext is set, the previous process has died without a record of its round. That is the first one after
	// the index applied.
	blamesNext bool
	applied    uint64
}

// Open reads the record at path, and counts the previous process's death, if it has died. applied is the index of the
// newest round that an earlier process has finished. Open returns nil if the file cannot be opened.
func Open(path string, log raft.LogStore, applied uint64) *Monitor {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil
	}
	stored := make([]byte, recordBytes)
	_, _ = file.ReadAt(stored, 0) // decode rejects a short record
	m := &Monitor{file: file, record: decode(stored), applied: applied}
	m.last, _ = log.LastIndex() // Raft reports a log that cannot be read

	r := &m.record
	if r.Running != (position{}) {
		r.blame(r.Running)
	}
	m.blamesNext = r.IsOpen && r.Deaths == 0

	// The log may have been replaced or quarantined.
	var entry raft.Log
	if r.Deaths > 0 && (log.GetLog(r.Suspect.Index, &entry) != nil || entry.Term != r.Suspect.Term) {
		r.acquit()
	}
	if r.Deaths >= reportedDeaths {
		m.report.Store(&wire.CrashLoopReport{Round: r.Suspect.Round, Deaths: int(r.Deaths), Calls: callsOf(&entry)})
	}

	r.IsOpen = true
	r.Running = position{}
	m.saveLocked()
	return m
}

// Report describes the round in which the replica keeps dying. It returns nil if there is none, or that has passed.
func (m *Monitor) Report() *wire.CrashLoopReport {
	if m == nil {
		return nil
	}
	return m.report.Load()
}

// Watches reports whether Begin and Passed still have an effect.
func (m *Monitor) Watches() bool { return m != nil && !m.replayed.Load() }

// Begin is called before an entry is applied as the given round.
func (m *Monitor) Begin(entry *raft.Log, round uint64) {
	m.update(func(r *record) {
		if entry.Index > m.last { // it has arrived since the start
			return
		}
		r.Running = position{Index: entry.Index, Term: entry.Term, Round: round}
		if m.blamesNext && entry.Index > m.applied {
			m.blamesNext = false
			r.blame(r.Running)
		}
	})
}

// Passed is called when the state machine has reached a log index, by a round or from a checkpoint.
func (m *Monitor) Passed(index uint64) {
	m.update(func(r *record) {
		r.Running = position{}
		if index >= r.Suspect.Index {
			r.acquit()
			m.report.Store(nil)
		}
		m.replayed.Store(index >= m.last)
	})
}

// Close records an orderly stop. A suspect stays, since an operator may stop the replica between two deaths. Later
// calls do nothing.
func (m *Monitor) Close() {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.file == nil {
		return
	}

	m.replayed.Store(true)
	m.record.IsOpen = false
	m.record.Running = position{}
	m.saveLocked()
	if m.record.Deaths == 0 {
		_ = os.Remove(m.file.Name())
	}
	_ = m.file.Close()
	m.file = nil
}

// update changes and saves the record, as long as the Monitor watches.
func (m *Monitor) update(change func(*record)) {
	if !m.Watches() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.file != nil {
		change(&m.record)
		m.saveLocked()
	}
}

// saveLocked overwrites the file. Without a sync, that survives the process but not the host.
func (m *Monitor) saveLocked() { _, _ = m.file.WriteAt(m.record.encode(), 0) }
