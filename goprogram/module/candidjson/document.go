package candidjson

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"unicode/utf8"
)

// Candid orders fields and counts elements in advance, and JSON does neither. So a conversion must pass over values
// without reading them again at each level of nesting. encoding/json can do that only with a tree of the values, which
// takes dozens of times the size of the text. A document has just the end of each array and object.

// position is a place in a text or a message. next is the index of the first extent at or after it.
type position struct{ at, next int32 }

// document is valid JSON. extents has the position after each array and object, in the order of their beginnings.
type document struct {
	text    string
	extents []position
}

// absent stands for a missing value, which reads as null.
var absent = position{at: -1}

// parse validates and indexes a text. It returns the position of its value.
func parse(text string) (*document, position, error) {
	if len(text) > math.MaxInt32 {
		return nil, absent, ErrTooLarge
	}
	if IsTooDeep(text) {
		return nil, absent, ErrTooDeep
	}
	if !json.Valid([]byte(text)) {
		if err := json.NewDecoder(strings.NewReader(text)).Decode(new(json.RawMessage)); err != nil {
			return nil, absent, fmt.Errorf(`invalid JSON: %w; want an array of the arguments, such as [5, "text"]`, err)
		}
		return nil, absent, errors.New("invalid JSON: more than one value; put the arguments in an array")
	}

	// Brackets in strings make the count too high. Each array or object takes at least two bytes.
	most := min(strings.Count(text, "[")+strings.Count(text, "{"), len(text)/2)
	d := &document{text: text, extents: make([]position, 0, most)}
	var open []int
	for i := int32(0); int(i) < len(text); i++ {
		switch text[i] {
		case '"':
			i = d.stringEnd(i) - 1
		case '[', '{':
			open = append(open, len(d.extents))
			d.extents = append(d.extents, position{})
		case ']', '}':
			d.extents[open[len(open)-1]] = position{at: i + 1, next: int32(len(d.extents))}
			open = open[:len(open)-1]
		}
	}
	return d, d.skipSeparators(position{}), nil
}

func (d *document) stringEnd(start int32) int32 {
	i := start + 1
	for ; d.text[i] != '"'; i++ {
		if d.text[i] == '\\' {
			i++
		}
	}
	return i + 1
}

func isSeparator(c byte) bool { return c <= ' ' || c == ',' || c == ':' }

func (d *document) skipSeparators(p position) position {
	for isSeparator(d.text[p.at]) {
		p.at++
	}
	return p
}

// first returns the first byte of a value, which tells its kind.
func (d *document) first(p position) byte {
	if p == absent {
		return 'n'
	}
	return d.text[p.at]
}

// end returns the position after a value.
func (d *document) end(p position) position {
	switch d.first(p) {
	case '[', '{':
		return d.extents[p.next]
	case '"':
		return position{at: d.stringEnd(p.at), next: p.next}
	}
	for int(p.at) < len(d.text) && !isSeparator(d.text[p.at]) && d.text[p.at] != ']' && d.text[p.at] != '}' {
		p.at++
	}
	return p
}

// literal returns the text of a number or a boolean.
func (d *document) literal(p position) string { return d.text[p.at:d.end(p).at] }

// string returns the value of a string.
func (d *document) string(p position) string {
	quoted := d.literal(p)
	if !strings.Contains(quoted, `\`) && utf8.ValidString(quoted) {
		return quoted[1 : len(quoted)-1]
	}
	var s string
	_ = json.Unmarshal([]byte(quoted), &s) // the document is valid
	return s
}

// children yields the elements of an array, or in turn the keys and values of an object.
func (d *document) children(parent position) iter.Seq[position] {
	return func(yield func(position) bool) {
		p := d.skipSeparators(position{at: parent.at + 1, next: parent.next + 1})
		for d.text[p.at] != ']' && d.text[p.at] != '}' && yield(p) {
			p = d.skipSeparators(d.end(p))
		}
	}
}

func (d *document) count(parent position) (n int) {
	for range d.children(parent) {
		n++
	}
	return n
}

// arguments returns the elements of the array root, or else root alone. It fails unless there are want of them.
func (d *document) arguments(root position, want int) ([]position, error) {
	n, args := 1, slices.Values([]position{root})
	if d.first(root) == '[' {
		n, args = d.count(root), d.children(root)
	}
	if n != want {
		return nil, fmt.Errorf("%d arguments, the method takes %d: want a JSON array of them", n, want)
	}
	return slices.Collect(args), nil
}

type member struct {
	key   string
	value position
}

// members returns the members of an object, sorted by key. Of equal keys the last counts, as in encoding/json.
func (d *document) members(object position) []member {
	list := make([]member, 0, d.count(object)/2)
	isKey := true
	for p := range d.children(object) {
		if isKey {
			list = append(list, member{key: d.string(p)})
		} else {
			list[len(list)-1].value = p
		}
		isKey = !isKey
	}

	slices.SortFunc(list, func(a, b member) int {
		return cmp.Or(strings.Compare(a.key, b.key), cmp.Compare(b.value.at, a.value.at))
	})
	return slices.CompactFunc(list, func(a, b member) bool { return a.key == b.key })
}
