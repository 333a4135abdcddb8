package shrink

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// removeJSONItems tries to remove each item from the JSON arguments of step i. An item is a member of an object or an
// element of an array, at any depth. After a removal, the next item has the same number.
func (s *shrinker) removeJSONItems(i int) {
	label := s.steps[i].Label
	for n := 0; i < len(s.steps) && s.steps[i].Label == label && !s.exhausted(); {
		shorter := withoutItem(s.steps[i].Arg, n)
		if shorter == nil {
			return
		}
		if !s.tryEdit(func(steps []sequence.Step) { steps[i].Arg = shorter }) {
			n++
		}
	}
}

// withoutItem returns arg, a JSON array of arguments, without its item n. The arguments themselves are not items, and
// an item is numbered before the items that it contains. It returns nil if there is no such item, or if arg is invalid.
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

	// An item's span begins with the comma before it. A first item has none, so the comma after it must go.
	item := items[n]
	rest := arg[item.end:]
	if bytes.TrimSpace(arg[item.start:])[0] != ',' {
		rest = bytes.TrimPrefix(bytes.TrimLeft(rest, " \t\r\n"), []byte{','})
	}
	return slices.Concat(arg[:item.start], rest)
}

// span is the range of an item in a JSON text, in bytes.
type span struct{ start, end int64 }

// appendItems reads one valid JSON value from d, and appends the spans of all items in it. It leaves out the value's
// direct members or elements unless removable is set.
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
