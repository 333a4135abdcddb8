package fsmcheck

// provenance reports whether the entry at a position of a script is generated, and not recorded from a test. The user's
// server may never send a generated entry, so a report avoids such entries, and names those that it needs.
type provenance func(s script, at int) bool

// generatedNumbers returns the numbers of the generated commands, as a report counts its steps.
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
