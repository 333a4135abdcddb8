package runner

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Entry is a log entry that a step gives to a raft.FSM. Entries are a sequence's calls as Raft would deliver them.
type Entry struct {
	// Index is the log index that the module gives the entry.
	Index uint64
	Data  []byte
	// At is the time of the virtual clock. It counts the sequence's waits, but not the time that timers have taken.
	At time.Time
	// IsGenerated is set if the entry is not given (see Target.IsGenerated).
	IsGenerated bool
	// IsCommand is set if the entry has the inferred form of a known kind, or if the forms are unknown and it has
	// succeeded.
	IsCommand bool
	// IsUndone is set if Apply has panicked. The next entry then has the same index.
	IsUndone bool
}

// StartTime returns the time at which the virtual clock begins.
func (t *Target) StartTime() time.Time { return time.Unix(0, cmp.Or(t.Config.Start, startTime)).UTC() }

// Entries returns the first entries that steps give to the raft.FSM a, up to limit.
func (r *Runner) Entries(a *App, steps []sequence.Step, limit int) (entries []Entry) {
	var index LogIndex
	now := r.StartTime()

	for _, s := range steps {
		if s.Action == sequence.Wait {
			now = now.Add(time.Duration(s.Number))
		}
		m := a.Last.ByName[s.Method]
		if s.Action != sequence.Call || s.Canister != a.Name || m == nil {
			continue
		}

		// A call of SkipExport leaves a gap in the indexes, and is no entry itself.
		if arg := bytes.TrimPrefix(s.Arg, m.Header); m.Export == metadata.SkipExport && len(arg) == 8 {
			index = index.SkippedTo(binary.LittleEndian.Uint64(arg))
		}
		if m.Export != metadata.ApplyExport {
			continue
		}

		data, isKnown := m.entryData(s.Arg)
		e := Entry{Data: data, At: now, IsGenerated: r.IsGenerated(s), IsUndone: s.Inert}
		e.IsCommand = (m.IsCommand() && !m.IsInvalid()) ||
			(a.Last.takesUnknownCommands(m) && !r.isProbablyInvalid(m, s.Arg))
		for range min(max(s.Times, 1), limit-len(entries)) {
			e.Index = index.Next()
			if isKnown {
				entries = append(entries, e)
			}
			if !s.Inert {
				index = index.Advanced()
			}
		}
	}
	return entries
}

// entryData returns the data of the entry for an argument of m, which is Apply or one of its kinds.
func (m *Method) entryData(arg []byte) (_ []byte, ok bool) {
	message, _ := m.message(arg)
	args, err := candid.Args(message)
	if err != nil || len(args) != 1 {
		return nil, false
	}
	data, err := args[0].Blob()
	return data, err == nil
}
