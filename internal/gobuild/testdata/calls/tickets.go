package calls

import "time"

// Priority has a marshaler, so plainjson leaves a Ticket to encoding/json.
type Priority int

func (p Priority) MarshalText() ([]byte, error) { return []byte{byte('0' + p)}, nil }

func (p *Priority) UnmarshalText(text []byte) error {
	*p = Priority(text[0] - '0')
	return nil
}

// Ticket has many optional fields.
type Ticket struct {
	Title                 string
	Opened                time.Time
	Due, Answered, Closed time.Time `json:",omitzero"`
	Priority, Escalated   Priority  `json:",omitzero"`
	Owner, Team, Note     string    `json:",omitempty"`
	Tags                  []string  `json:",omitempty"`
}

// Tickets returns n tickets in a zone one hour east of UTC.
func (*state) Tickets(n int, title string) []Ticket {
	opened := time.Unix(1e9, 0).In(time.FixedZone("CET", 3600))
	tickets := make([]Ticket, n)
	for i := range tickets {
		tickets[i] = Ticket{Title: title, Opened: opened}
	}
	return tickets
}
