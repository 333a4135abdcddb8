package check

import (
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// Certain is the moment from which a run could only fail: however it went on from there, it failed.
type Certain struct {
	At time.Duration `json:"at"`
	// Events are what happened then, or last before it if that was a query. Start says that there was no earlier moment: the run fails however it begins.
	Events []history.Event `json:"events"`
	Start  bool            `json:"start,omitempty"`
	// Entry names the log entry that answers a call among the Events, or else the one that went wrong at once; nil for none.
	Entry *history.Event `json:"entry,omitempty"`
	// Sequels are the entries right after Entry that answer no client. Calls between canisters run in such rounds.
	Sequels []history.Event `json:"sequels,omitempty"`
	// Next is the gravest incident that came of the moment, or else the next bad write before a standstill; nil if there was none.
	// With Start, it is the event in which the violation shows.
	Next *history.Event `json:"next,omitempty"`
	// Origin is set where the moment brings older damage to light. It is where the failing checkpoint, state, log or term came to be.
	Origin *history.Event `json:"origin,omitempty"`
	// Runs is how many runs have shown it.
	Runs int `json:"runs"`
}

// String tells the moment and what happened then.
func (c *Certain) String() string {
	var parts []string
	add := func(link string, e *history.Event) {
		if e != nil {
			parts = append(parts, link+" "+history.Clock(e.At)+": "+incidentWords(e)+c.sequelWords(e))
		}
	}
	if c.Start {
		parts = append(parts, "from the start: the run fails in any case")
		add("it shows at", c.Next)
		return strings.Join(parts, "; ")
	}
	for i := range c.Events {
		parts = append(parts, incidentWords(&c.Events[i]))
	}
	first, second := c.Entry, c.Next
	if first != nil && second != nil && second.At < first.At {
		first, second = second, first
	}
	add("then, at", first)
	add("then, at", second)
	if c.Origin != nil && c.Origin.At > c.At {
		add("the damage comes at", c.Origin)
	} else {
		add("it goes back to", c.Origin)
	}
	return "from " + history.Clock(c.At) + ": " + strings.Join(parts, "; ")
}

// sequelWords tells the Sequels, if e is the Entry.
func (c *Certain) sequelWords(e *history.Event) string {
	switch n := len(c.Sequels); {
	case e != c.Entry || n == 0:
		return ""
	case n == 1:
		return fmt.Sprintf(", followed at once by entry %d", c.Sequels[0].Index)
	default:
		return fmt.Sprintf(", followed at once by entries %d to %d", c.Sequels[0].Index, c.Sequels[n-1].Index)
	}
}

// incidentWords tells an event. A note that names its replica needs no addition.
func incidentWords(e *history.Event) string {
	if e.Kind == history.Note && strings.HasPrefix(e.Text, "node ") {
		return e.Text
	}
	return e.Words()
}
