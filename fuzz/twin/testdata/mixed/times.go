package mixed

import (
	"strconv"
	"time"
)

// Plan stores a time from a client's text.
func (s *State) Plan(text string) (err error) {
	s.due, err = time.Parse(time.RFC3339, text)
	return err
}

func (s *State) DueHour() int { return s.due.Hour() }

// Localize keeps the instant, but takes the host's offset.
func (s *State) Localize() { s.due = s.due.Local() }

// Unix returns a time in the host's zone, of which it uses only the instant.
func (s *State) Unix(seconds int64) any { return struct{ at time.Time }{time.Unix(seconds, 0)} }

// DueZone shows whether the offset was the host's.
func (s *State) DueZone() string { return s.due.Location().String() }

// Due returns the time as JSON, DueTime as an instant, and DueText as the program formats it.
func (s *State) Due() any           { return s.due }
func (s *State) DueTime() time.Time { return s.due }
func (s *State) DueText() any       { return s.due.Format(time.RFC3339) }

// encodeTime and decodeTime use the format that the bug names.
func encodeTime(t time.Time, format string) (data []byte) {
	switch format {
	case "Unix", "Unix in UTC":
		data = strconv.AppendInt(nil, t.Unix(), 10)
	case "gob":
		data, _ = t.GobEncode()
	default:
		data, _ = t.MarshalJSON()
	}
	return data
}

func decodeTime(data []byte, format string) (t time.Time) {
	unix, _ := strconv.ParseInt(string(data), 10, 64)
	switch format {
	case "Unix":
		t = time.Unix(unix, 0)
	case "Unix in UTC":
		t = time.Unix(unix, 0).UTC()
	case "gob":
		t.GobDecode(data)
	default:
		t.UnmarshalJSON(data)
	}
	return t
}
