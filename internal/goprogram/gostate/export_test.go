package gostate

// Disown makes all types of the program count as a library's.
func (s *State) Disown() {
	s.program = new(*s.program)
	s.program.own = []string{"another"}
}
