package mixed

import "time"

// Plan stores a time from a client's text.
func (s *State) Plan(text string) (err error) {
	s.due, err = time.Parse(time.RFC3339, text)
	return err
}

func (s *State) DueHour() int { return s.due.Hour() }

// Localize keeps the instant, but takes the host's offset.
func (s *State) Localize() { s.due = s.due.Local() }

// DueZone shows whether the offset was the host's.
func (s *State) DueZone() string { return s.due.Location().String() }
