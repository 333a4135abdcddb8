package pastcalls

// SampleRarely makes the search treat any state as large.
func (s *Search) SampleRarely() { s.budget = 1 }
