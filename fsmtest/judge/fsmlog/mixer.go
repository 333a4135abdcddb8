package fsmlog

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
)

const (
	// LongestMix limits the commands of a mix, and LongestPiece those that it takes from a given log at once.
	LongestMix, LongestPiece = 96, 12
	// LongestWalk limits the entries of a walk. Larger states are grown from copies of one command.
	LongestWalk = 512
)

// Mixer combines pieces of the given logs, so that the commands of different tests meet. It also remembers what has
// hung or ended the process, since each hang costs many seconds. It is safe for concurrent use.
type Mixer struct {
	inputs *Inputs

	mu sync.Mutex
	// avoided has the data of the commands that have hung or ended the process.
	avoided map[string]bool
	// avoidsMembers is set if a change of members has done so.
	avoidsMembers bool
	// maxLength limits the commands of a mix, and maxWalk the entries of a walk.
	maxLength, maxWalk int
}

// NewMixer returns the mixer of a search that ends after so many steps, or has no such limit if that is 0.
func NewMixer(inputs *Inputs, steps uint64) *Mixer {
	m := &Mixer{inputs: inputs, avoided: map[string]bool{}, maxLength: LongestMix, maxWalk: LongestWalk}
	if steps > 0 { // one log must not take all of them
		m.maxWalk = int(min(LongestWalk, max(LongestMix, steps/2)))
	}
	return m
}

// Mix returns a mix with its machine's first time, unless no command is left for one.
func (m *Mixer) Mix(random *rand.Rand) (s check.Script, clock time.Time, ok bool) {
	logs := m.inputs.Given
	if len(logs) == 0 {
		return s, clock, false
	}
	m.mu.Lock()
	maxLength, avoidsMembers := m.maxLength, m.avoidsMembers
	m.mu.Unlock()

	// Entries may name the index of an earlier one. So half of the mixes begin as a given log does, with its indexes.
	first := logs[random.IntN(len(logs))]
	length := min(maxLength, []int{6, 12, 24, LongestMix}[random.IntN(4)])
	var entries []entry
	if random.IntN(2) == 0 {
		entries = m.Beginning(first, length/2, random)
	}

	pieces := m.Pieces(length-len(entries), random)
	if len(pieces) == 0 {
		return s, clock, false
	}
	if random.IntN(3) == 0 {
		pieces = withRepeats(pieces, entries, random)
	}
	entries = append(entries, Continued(entries, pieces, first.Clock.UTC(), random)...)
	entries = slices.DeleteFunc(entries, func(e entry) bool { return e.IsConfiguration() && avoidsMembers })

	cut := len(entries) - random.IntN(1+len(entries)/2)
	return SnapshotAt(entries, cut, random), first.Clock, true
}

// Beginning returns up to n of the first entries of a log.
func (m *Mixer) Beginning(log Log, n int, random *rand.Rand) []entry {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := EntriesOf(log)
	entries := all[:min(1+random.IntN(len(all)), n)]
	return slices.DeleteFunc(entries, func(e entry) bool { return m.avoided[string(e.Data)] })
}

// Pieces returns up to n commands, as runs of the given logs. Most runs begin where their log does, since later
// commands may need earlier ones.
func (m *Mixer) Pieces(n int, random *rand.Rand) (commands []Entry) {
	m.mu.Lock()
	defer m.mu.Unlock()
	logs := m.inputs.Given
	for tries := 0; len(logs) > 0 && len(commands) < n && tries < 100*n; tries++ {
		log := logs[random.IntN(len(logs))].Entries
		if random.IntN(2) == 0 {
			log = log[random.IntN(len(log)):]
		}
		for _, e := range log[:min(len(log), 1+random.IntN(LongestPiece))] {
			if !e.IsConfiguration && !m.avoided[string(e.Data)] && len(commands) < n {
				commands = append(commands, e)
			}
		}
	}
	return commands
}

// withRepeats replaces some commands by earlier ones of the mix, as when a client retries or two race.
func withRepeats(commands []Entry, before []entry, random *rand.Rand) []Entry {
	for i := 1; i < len(commands); i++ {
		switch n := random.IntN(3 * (len(before) + i)); {
		case n < i:
			commands[i] = commands[n]
		case n < i+len(before) && !before[n-i].IsConfiguration():
			commands[i] = Entry{Data: before[n-i].Data, Extensions: before[n-i].Extensions}
		}
	}
	return commands
}

// AvoidLoss keeps further logs from the fate of a script that was lost at an entry. An early entry is itself the likely
// cause. A late one may have filled a channel that only the server reads, so logs become shorter.
func (m *Mixer) AvoidLoss(s check.Script, lost entry) {
	position := slices.IndexFunc(s.Entries, func(e entry) bool { return e.Index == lost.Index })
	if lost.IsConfiguration() || position < LongestPiece {
		m.Avoid(lost)
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.maxLength = min(m.maxLength, position*2/3)
	m.maxWalk = min(m.maxWalk, m.maxLength)
}

// Avoid keeps a command out of further logs. For a change of members, it keeps out all: their names are made up.
func (m *Mixer) Avoid(e entry) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e.IsConfiguration() {
		m.avoidsMembers = true
	} else {
		m.avoided[string(e.Data)] = true
	}
}

// ShortenWalks limits further walks to n entries.
func (m *Mixer) ShortenWalks(n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.maxWalk = min(m.maxWalk, n)
}

// WalkLimits returns the most entries of a walk, and whether it must leave out changes of members.
func (m *Mixer) WalkLimits() (longest int, avoidsMembers bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.maxWalk, m.avoidsMembers
}
