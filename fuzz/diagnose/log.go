package diagnose

import (
	"cmp"
	"errors"
	"iter"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Source returns the logs that may reach a round, the most promising first.
type Source func(fsm.RoundNumber) []log

// log is a state, and the entries that follow it.
type log struct {
	// checkpoint is the state's folder, or "" for the empty state.
	checkpoint string
	// round is the last round in that state.
	round   fsm.RoundNumber
	entries iter.Seq2[*raft.Log, error]
}

// Entries returns the Source of a simulation's log. start is nil for the empty state.
func Entries(start *workload.State, entries []raft.Log) Source {
	l := log{entries: func(yield func(*raft.Log, error) bool) {
		for i := 0; i < len(entries) && yield(&entries[i], nil); i++ {
		}
	}}
	if start != nil {
		l.checkpoint, l.round = start.Checkpoint, fsm.RoundNumber(start.Round)
	}
	return func(fsm.RoundNumber) []log {
		if len(entries) == 0 {
			return nil
		}
		return []log{l}
	}
}

// RealRun returns the Source of the data folder of a chaos run with real processes. start is as for Entries.
func RealRun(start *workload.State, dir string) Source {
	var first uint64
	if start != nil {
		first = start.Round
	}
	return func(round fsm.RoundNumber) (logs []log) {
		for _, history := range story.RoundHistories(filepath.Join(dir, story.RoundsFolder), first, uint64(round)) {
			var entries []raft.Log
			for _, r := range history {
				entries = append(entries, raft.Log{Index: r.Index, Type: raft.LogCommand, Data: r.Data})
			}
			logs = append(logs, Entries(start, entries)(round)...)
		}
		return append(logs, Folder(dir)(round)...)
	}
}

const (
	// usualRounds is the length of a log above which a later checkpoint is the better start.
	usualRounds = 20_000
	// maxLogs is the number of replicas whose logs are tried.
	maxLogs = 3
)

// Folder returns the Source of the stopped replicas in a cluster's folder.
func Folder(dir string) Source {
	return func(round fsm.RoundNumber) (logs []log) {
		for _, replica := range replicadir.WithLog(dir) {
			if l, found := logOf(replica, round); found {
				logs = append(logs, l)
			}
		}

		// An early start is the most likely to include the cause.
		slices.SortStableFunc(logs, func(a, b log) int { return cmp.Compare(a.round, b.round) })
		return logs[:min(len(logs), maxLogs)]
	}
}

// Imported is like Folder, for a cluster that was created from the state start, unless that is nil. Replicas remove
// their copies of that state long before the log that follows it.
func Imported(start *workload.State, dir string) Source {
	return func(round fsm.RoundNumber) []log {
		logs := Folder(dir)(round)
		if start == nil {
			return logs
		}

		replicas := replicadir.WithLog(dir)
		i := slices.IndexFunc(replicas, func(replica string) bool { return hasEntry(replica, start.Index+1) })
		if i < 0 {
			return logs
		}
		return slices.Insert(logs, 0, log{checkpoint: start.Checkpoint, round: fsm.RoundNumber(start.Round),
			entries: entriesOf(replicas[i], start.Index+1)})
	}
}

// hasEntry reports whether a replica's log has an entry with that index.
func hasEntry(replica string, index uint64) bool {
	for _, err := range entriesOf(replica, index) {
		return err == nil
	}
	return false
}

// logOf returns a replica's log from its oldest state that is before a round, and not too long before it.
func logOf(replica string, round fsm.RoundNumber) (l log, found bool) {
	folder, err := replay.OpenFolder(replica)
	if err != nil {
		return l, false
	}
	defer folder.Close()
	first, err := folder.Log.FirstIndex()
	if err != nil || first == 0 {
		return l, false
	}

	// A start is usable if the log continues it without a gap, and it is not after the round.
	for _, s := range timeline.StartsOf(folder) {
		at := fsm.RoundNumber(s.Round)
		isUsable := first <= s.Index+1 && at <= round
		if isUsable && (!found || round-l.round > usualRounds) {
			l, found = log{checkpoint: s.Checkpoint, round: at, entries: entriesOf(replica, s.Index+1)}, true
		}
	}
	return l, found
}

func entriesOf(replica string, from uint64) iter.Seq2[*raft.Log, error] {
	return func(yield func(*raft.Log, error) bool) {
		folder, err := replay.OpenFolder(replica)
		if err != nil {
			yield(nil, err)
			return
		}
		defer folder.Close()

		for index := from; ; index++ {
			entry := new(raft.Log)
			err := folder.Log.GetLog(index, entry)
			if errors.Is(err, raft.ErrLogNotFound) || !yield(entry, err) {
				return
			}
		}
	}
}

// restore gives a new machine the state of a checkpoint, unless that is "".
func restore(m *fsm.Machine, checkpoint string) error {
	if checkpoint == "" {
		return nil
	}
	c, err := snapshot.OpenDirLazily(checkpoint)
	if err != nil {
		return err
	}
	return errors.Join(m.RestoreCheckpoint(c), c.Close())
}
