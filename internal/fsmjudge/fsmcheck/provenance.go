package fsmcheck

import "slices"

// A generated entry may be one that the server never sends. An entry is generated unless a given log has the same data
// without IsGenerated.

// recordedData returns the set of the commands that tests or the user have given.
func recordedData(logs []Log) map[string]bool {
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

// generatedSteps returns Violation.Generated.
func (l *ledger) generatedSteps(s script) (numbers []int) {
	number := 0
	for _, e := range s.Entries {
		if !e.IsConfiguration() {
			number++
		}
		if l.isGenerated(e) {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// withoutGenerated returns a script with only the recorded commands of s.
func (l *ledger) withoutGenerated(s script) script {
	for end := len(s.Entries); end > 0; end-- {
		start := end
		for start > 0 && l.isGenerated(s.Entries[start-1]) {
			start--
		}
		if start < end {
			s = s.Without(start, end)
			end = start + 1
		}
	}
	return s
}
