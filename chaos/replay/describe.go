package replay

import (
	"bytes"
	"fmt"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// Limits on a printed difference: pages per memory, ranges per page, and bytes per range.
const (
	maxPagesShown  = 4
	maxRangesShown = 3
	maxBytesShown  = 16
	// maxFieldsShown limits the printed fields that do not belong to a canister.
	maxFieldsShown = 4
)

// Words describes the difference as lines of text, calling the two sides a and b.
func (d *StateDifference) Words(a, b string) []string {
	var lines []string
	field := func(where string, f FieldDifference) {
		lines = append(lines, fmt.Sprintf("%s%s: %s has %s, %s has %s", where, f.Name, a, orNothing(f.A), b, orNothing(f.B)))
	}
	for _, c := range d.Canisters {
		if c.Only != "" {
			lines = append(lines, fmt.Sprintf("canister %s: only %s has it", c.Name, map[string]string{"a": a, "b": b}[c.Only]))
		}
		lines = append(lines, c.words("canister "+c.Name+", page", a, b)...)
		if c.Stable != nil {
			lines = append(lines, c.Stable.words("canister "+c.Name+", stable page", a, b)...)
		}
		for _, f := range c.Fields {
			field("canister "+c.Name+", ", f)
		}
	}
	for i, f := range d.Fields {
		if i >= maxFieldsShown {
			lines = append(lines, fmt.Sprintf("%d more values of the state", len(d.Fields)-i))
			break
		}
		field("", f)
	}
	return lines
}

func (m *MemoryDifference) words(where, a, b string) []string {
	var lines []string
	for i, p := range m.Shown {
		if i >= maxPagesShown {
			break
		}
		for j, x := range p.Ranges {
			if j >= maxRangesShown {
				lines = append(lines, fmt.Sprintf("%s %d: %d more ranges of bytes", where, p.Page, len(p.Ranges)-j))
				break
			}
			lines = append(lines, fmt.Sprintf("%s %d, bytes %d to %d: %s has %s, %s has %s", where, p.Page, x.Offset,
				x.Offset+uint64(max(len(x.A), len(x.B)))-1, a, bytesText(x.A), b, bytesText(x.B)))
		}
	}
	if m.Pages > maxPagesShown {
		lines = append(lines, fmt.Sprintf("%ss: %d more", where, m.Pages-maxPagesShown))
	}
	return lines
}

func orNothing(s string) string {
	if s == "" {
		return "nothing"
	}
	return s
}

// bytesText formats the start of b as hexadecimal and as text.
func bytesText(b []byte) string {
	more := ""
	if len(b) > maxBytesShown {
		b, more = b[:maxBytesShown], "…"
	}
	text := bytes.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '.'
		}
		return r
	}, b)
	return fmt.Sprintf("%x%s |%s|", b, more, text)
}

// String describes the message and its position in the log.
func (c *Cause) String() string {
	return fmt.Sprintf("message %d of %d of round %d (entry %d): %s", c.Position+1, c.Messages, c.Round, c.Index, c.text())
}

func (c *Cause) text() string {
	what := c.Kind
	if c.Canister != "" {
		what += " " + c.Canister
	}
	if c.Method != "" {
		what += "." + textfile.Escape(c.Method, "")
	}
	if c.Session != 0 {
		what += fmt.Sprintf(", number %d of session %d", c.Sequence, c.Session)
	}
	if c.ArgBytes > 0 {
		what += fmt.Sprintf(", %d bytes of argument: %q", c.ArgBytes, c.Arg)
	}
	return what
}

// MessageText describes a message in a few words.
func MessageText(m *fsm.Message) string { return newCause(m).text() }
