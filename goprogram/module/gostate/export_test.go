package gostate

// Disown makes all types of the program count as a library's.
func (s *State) Disown() {
	s.program = new(*s.program)
	s.program.own = []string{"another"}
	s.declared.program = s.program
	s.shapes.program = s.program
}

// KeptPages returns the number of pages that s keeps, and how many of them it shares with other.
func (s *State) KeptPages(other *State) (kept, shared int) {
	for number, page := range s.mem.kept {
		if page == nil {
			continue
		}
		kept++
		if number < len(other.mem.kept) && other.mem.kept[number] != nil && &other.mem.kept[number][0] == &page[0] {
			shared++
		}
	}
	return kept, shared
}

// CompareInFull is Compare without the shortcut for identical values.
func CompareInFull(a, b *State, path string) (Changes, error) {
	parsed, err := parseComparedPath(path)
	if err != nil {
		return Changes{}, err
	}
	return newComparison(a, b, false).compareAll(parsed.labels, Options{})
}
