package fsmcheck

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
)

// job is a log to judge.
type job struct {
	// number counts from 0 the generated logs of a search, or else the given and mixed ones.
	number  int
	name    string
	isGiven bool
	kind    check.Logs
	// generates is set if the runner finds the log by walks. It then sets the proposal, the clock and the scripts.
	generates bool
	proposal  proposal
	// depth is that of the checks that the log has met, and dropped has the entries that it has lost by panics.
	depth   depth
	dropped []dropped
	// avoidsIndexZero is set if a log without room for a first configuration gets none.
	avoidsIndexZero bool
	// sharesProcess is set if the machines of large states cannot be compared across processes.
	sharesProcess bool
	// isSaved is set for the log of a violation.
	isSaved bool
	// injectsFaults is set for a job of kills and failing writes. fault is Log.Fault.
	injectsFaults bool
	fault         *check.Fault
	// seeds is set, in place of scripts, for the job that grows large states.
	seeds []seed
	clock time.Time
	// scripts have the same entries, and other places for the snapshot.
	scripts []script
}

// maxOverlap limits the entries that are applied between Snapshot and Persist.
const maxOverlap = 8

// entriesOf returns the entries of a log as raft could deliver them. Tests often give all entries one index, or none.
func entriesOf(log fsmlog.Log) (entries []entry) {
	last := raft.Log{Term: 1}
	for i, e := range log.Entries {
		last = raft.Log{Index: max(last.Index+1, e.Index), Term: max(last.Term, e.Term), Data: e.Data,
			Extensions: e.Extensions, AppendedAt: e.AppendedAt.UTC()}
		if e.AppendedAt.IsZero() {
			last.AppendedAt = log.Clock.UTC().Add(time.Duration(i+1) * time.Millisecond)
		}
		if e.IsConfiguration {
			last.Type = raft.LogConfiguration
		}
		entries = append(entries, session.EntryOf(&last))
	}
	return entries
}

// logOf is the reverse of givenJob.
func logOf(s script, clock time.Time) fsmlog.Log {
	log := fsmlog.Log{Clock: clock, Places: &fsmlog.Places{Snapshot: s.Cut, Persist: s.Late, Lagging: s.Lag}}
	for _, e := range s.Entries {
		log.Entries = append(log.Entries, fsmlog.Entry{Index: e.Index, Term: e.Term, Data: e.Data, Extensions: e.Extensions,
			IsConfiguration: e.IsConfiguration(), AppendedAt: e.AppendedAt})
	}
	return log
}

// givenJob returns the job for a recorded or saved log.
func givenJob(log fsmlog.Log, random *rand.Rand) job {
	entries := entriesOf(log)
	j := job{name: log.Name, isGiven: true, clock: log.Clock, isSaved: log.Places != nil, fault: log.Fault}
	if p := log.Places; p != nil {
		j.scripts = append(j.scripts, placed(entries, *p))
	}

	// A test usually ends in the state that it is about. A snapshot in the middle leaves entries for Persist to overlap.
	j.scripts = append(j.scripts, snapshotAt(entries, len(entries), random))
	if len(entries) > 1 {
		j.scripts = append(j.scripts, snapshotAt(entries, 1+random.IntN(len(entries)-1), random))
	}
	return j
}

func placed(entries []entry, p fsmlog.Places) script {
	return script{Entries: entries, Cut: p.Snapshot, Late: p.Persist, Lag: p.Lagging}.Clamped()
}

// snapshotAt returns a script whose snapshot follows cut entries. The lagging instance has some of them, but not all.
func snapshotAt(entries []entry, cut int, random *rand.Rand) script {
	return placed(entries, fsmlog.Places{Snapshot: cut, Persist: cut + 1 + random.IntN(maxOverlap),
		Lagging: 1 + random.IntN(max(1, cut-1))})
}

// mixer combines pieces of the given logs, so that the commands of different tests meet.
type mixer struct {
	logs []fsmlog.Log
	// avoided has the data of the commands that have hung or ended the process.
	avoided map[string]bool
	// avoidsMembers is set if a change of members has.
	avoidsMembers bool
	// maxLength limits the commands of a mix, and maxWalk the entries of a walk.
	maxLength, maxWalk int
}

const (
	longestMix   = 96
	longestPiece = 12
)

// next returns a mix, unless no command is left for one.
func (m *mixer) next(random *rand.Rand) (job, bool) {
	if len(m.logs) == 0 {
		return job{}, false
	}

	// Entries may name the index of an earlier one. So half of the mixes begin as a given log does, with its indexes.
	first := m.logs[random.IntN(len(m.logs))]
	length := min(m.maxLength, []int{6, 12, 24, longestMix}[random.IntN(4)])
	var entries []entry
	if random.IntN(2) == 0 {
		entries = m.beginning(first, length/2, random)
	}

	pieces := m.pieces(random, length-len(entries))
	if len(pieces) == 0 {
		return job{}, false
	}
	if random.IntN(3) == 0 {
		pieces = withRepeats(pieces, entries, random)
	}
	entries = append(entries, continued(entries, pieces, first.Clock.UTC(), random)...)
	entries = slices.DeleteFunc(entries, func(e entry) bool { return e.IsConfiguration() && m.avoidsMembers })

	cut := len(entries) - random.IntN(1+len(entries)/2)
	return job{name: "a mix", clock: first.Clock, scripts: []script{snapshotAt(entries, cut, random)}}, true
}

// beginning returns up to n of the first entries of a log.
func (m *mixer) beginning(log fsmlog.Log, n int, random *rand.Rand) []entry {
	all := entriesOf(log)
	entries := all[:min(1+random.IntN(len(all)), n)]
	return slices.DeleteFunc(entries, func(e entry) bool { return m.avoided[string(e.Data)] })
}

// pieces returns up to n commands, as runs of the given logs. Most runs begin where their log does, since later
// commands may need earlier ones.
func (m *mixer) pieces(random *rand.Rand, n int) (commands []fsmlog.Entry) {
	for tries := 0; len(commands) < n && tries < 100*n; tries++ {
		log := m.logs[random.IntN(len(m.logs))].Entries
		if random.IntN(2) == 0 {
			log = log[random.IntN(len(log)):]
		}
		for _, e := range log[:min(len(log), 1+random.IntN(longestPiece))] {
			if !e.IsConfiguration && !m.avoided[string(e.Data)] && len(commands) < n {
				commands = append(commands, e)
			}
		}
	}
	return commands
}

// withRepeats replaces some commands by earlier ones of the mix, as when a client retries or two race.
func withRepeats(commands []fsmlog.Entry, before []entry, random *rand.Rand) []fsmlog.Entry {
	for i := 1; i < len(commands); i++ {
		switch n := random.IntN(3 * (len(before) + i)); {
		case n < i:
			commands[i] = commands[n]
		case n < i+len(before) && !before[n-i].IsConfiguration():
			commands[i] = fsmlog.Entry{Data: before[n-i].Data, Extensions: before[n-i].Extensions}
		}
	}
	return commands
}

// withEvents adds leaders, gaps and pauses to half of the mixes, since some code runs only after one.
func withEvents(entries []entry, random *rand.Rand) []entry {
	every := []int{0, 0, 3, 10}[random.IntN(4)]
	var terms, gaps uint64
	var pauses time.Duration
	for i := range entries {
		if every > 0 && random.IntN(every) == 0 {
			switch random.IntN(4) {
			case 0: // barriers, or the entries of another Type
				gaps += 1 + random.Uint64N(3)
			case 1:
				pauses += []time.Duration{time.Minute, time.Hour, 25 * time.Hour}[random.IntN(3)]
			default: // an election may fail, and each leader's first entry reaches no machine
				terms += 1 + random.Uint64N(2)
				gaps++
			}
		}

		e := &entries[i]
		e.Term += terms
		e.Index += gaps
		e.AppendedAt = e.AppendedAt.Add(pauses)
	}
	return entries
}

// avoid keeps further mixes from the loss of a script, since each hang costs many seconds. An early entry is itself
// the likely cause. A late one may have filled a channel that only the server reads, so mixes become shorter.
func (m *mixer) avoid(s script, lost *protocol.Entry) {
	position := slices.IndexFunc(s.Entries, func(e entry) bool { return e.Index == lost.Index })
	switch {
	case lost.Members != nil: // their names are made up
		m.avoidsMembers = true
	case position >= longestPiece:
		m.maxLength = min(m.maxLength, position*2/3)
		m.maxWalk = min(m.maxWalk, m.maxLength)
	default:
		m.avoided[string(lost.Data)] = true
	}
}

// byNovelty orders logs so that a search that ends early has met as many kinds of command as it can. The kinds are
// not known yet, so the shapes of entries stand for them.
func byNovelty(logs []fsmlog.Log) (ordered []fsmlog.Log) {
	// A load test may take all the time.
	logs = slices.Clone(logs)
	slices.SortStableFunc(logs, func(a, b fsmlog.Log) int { return len(a.Entries) - len(b.Entries) })

	var later []fsmlog.Log
	seen := map[string]bool{}
	for _, log := range logs {
		known := len(seen)
		for _, e := range log.Entries {
			seen[shapeOf(e.Data)] = true
		}
		if len(seen) > known {
			ordered = append(ordered, log)
		} else {
			later = append(later, log)
		}
	}
	return append(ordered, later...)
}

// shapeOf returns the beginning of a command, which stands for its kind where that is unknown.
func shapeOf(data []byte) string {
	const prefix = 12
	return string(data[:min(prefix, len(data))])
}

// checkConfigurations returns an error if a change of members in a log, as in an edited file, cannot be decoded.
func checkConfigurations(log fsmlog.Log) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%s has an invalid change of members: %v", log.Name, p)
		}
	}()
	for _, e := range log.Entries {
		if e.IsConfiguration {
			raft.DecodeConfiguration(e.Data) // it panics
		}
	}
	return nil
}
