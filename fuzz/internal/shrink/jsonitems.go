package shrink

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// removeJSONItems tries to remove each member and element within the arguments of step i, which is a call in JSON.
func (s *shrinker) removeJSONItems(i int) {
	label := s.steps[i].Label
	for n := 0; i < len(s.steps) && s.steps[i].Label == label && !s.spent(); {
		shorter := withoutItem(s.steps[i].Arg, n)
		if shorter == nil {
			return
		}
		if !s.change(func(steps []sequence.Step) { steps[i].Arg = shorter }) {
			n++
		}
	}
}

// withoutItem returns a JSON array of arguments without the nth member or element within them, or nil if there are
// fewer. An item is counted before those that it contains.
func withoutItem(arg []byte, n int) []byte {
	if !json.Valid(arg) {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(arg))
	d.UseNumber()
	items := appendItems(nil, d, false)
	if n >= len(items) {
		return nil
	}

	// An item begins with its comma, unless it is the first.
	item := items[n]
	rest := arg[item.end:]
	if bytes.TrimSpace(arg[item.start:])[0] != ',' {
		rest = bytes.TrimPrefix(bytes.TrimLeft(rest, " \t\r\n"), []byte{','})
	}
	return slices.Concat(arg[:item.start], rest)
}

type span struct{ start, end int64 }

// appendItems reads a valid value, and appends the items within it. Its own items count only if removable is set.
func appendItems(items []span, d *json.Decoder, removable bool) []span {
	token, _ := d.Token()
	if _, isCompound := token.(json.Delim); !isCompound {
		return items
	}

	for start := d.InputOffset(); d.More(); start = d.InputOffset() {
		at := len(items)
		if removable {
			items = append(items, span{start: start})
		}
		if token == json.Delim('{') {
			_, _ = d.Token() // the key
		}
		items = appendItems(items, d, true)
		if removable {
			items[at].end = d.InputOffset()
		}
	}
	_, _ = d.Token() // the closing bracket
	return items
}
