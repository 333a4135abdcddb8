package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
)

// A generated entry may be one that the server never sends. An entry is generated unless a given log has the same data
// without IsGenerated.

// recordedData returns the set of the commands that tests or the user have given.
func recordedData(logs []fsmlog.Log) map[string]bool {
	recorded := map[string]bool{}
	for _, log := range logs {
		for _, e := range log.Entries {
			if !e.IsGenerated && !e.IsConfiguration {
				recorded[string(e.Data)] = true
			}
		}
	}
	return recorded
}

func (l *ledger) isGenerated(e entry) bool {
	return !e.IsConfiguration() && !l.recorded[string(e.Data)]
}

func (l *ledger) hasGenerated(s script) bool { return slices.ContainsFunc(s.Entries, l.isGenerated) }

// provenance reports whether the entry at a position is generated.
type provenance func(s script, at int) bool

func (l *ledger) isGeneratedAt(s script, at int) bool { return l.isGenerated(s.Entries[at]) }

// generatedNumbers returns Violation.Generated.
func generatedNumbers(s script, isGenerated provenance) (numbers []int) {
	for at := range s.Entries {
		if isGenerated(s, at) {
			numbers = append(numbers, s.UpTo(at+1).Commands())
		}
	}
	return numbers
}

// withoutGenerated returns a script with only the recorded commands of s.
func withoutGenerated(s script, isGenerated provenance) script {
	for end := len(s.Entries); end > 0; end-- {
		start := end
		for start > 0 && isGenerated(s, start-1) {
			start--
		}
		if start < end {
			s = s.Without(start, end)
			end = start + 1
		}
	}
	return s
}
