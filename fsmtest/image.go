package fsmtest

import (
	"fmt"
	"hash/maphash"
	"math/bits"
	"reflect"
	"strconv"
	"strings"
)

// image is a deep copy of a value, without addresses, capacities and other details in which replicas may differ.
type image struct {
	form  form
	typ   reflect.Type // the dynamic type of an interface's value; nil elsewhere
	text  string       // the value of a leaf, as a report shows it
	parts []part
	sum   uint64 // hash of the whole subtree; equal images have equal sums
	zero  bool   // holds only zero values and empty containers
	// unread marks a database table that could not be read. text holds the error.
	unread bool
}

type part struct {
	name string // the field name or key, as a path shows it; "" in a list
	*image
}

type form uint8

const (
	leaf   form = iota // a scalar, such as a number or a time
	quoted             // a string or byte slice
	record             // a struct
	list               // ordered elements, such as a slice
	table              // keyed elements, such as a map
)

var hashSeed = maphash.MakeSeed()

func mix(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a^0x9e3779b97f4a7c15, b^0xd6e8feb86659fd93)
	return hi ^ lo ^ bits.RotateLeft64(a, 23)
}

func newLeaf(f form, text string, zero bool) *image {
	return &image{form: f, text: text, zero: zero, sum: maphash.String(hashSeed, text)}
}

// join builds an image from its parts. An empty container, or a struct whose fields are all zero, is marked as zero, so
// a nil map equals an empty one.
func join(f form, parts []part) *image {
	out := &image{form: f, parts: parts, zero: f == record || len(parts) == 0}
	for i, p := range parts {
		if f == record {
			out.zero = out.zero && p.zero
		}
		if f == list {
			out.sum = mix(out.sum+uint64(i)+1, p.sum)
		} else {
			out.sum = mix(mix(out.sum+1, maphash.String(hashSeed, p.name)), p.sum)
		}
	}
	return out
}

// withType returns a copy of in that records typ as its dynamic type. It is for the contents of an interface, where the
// type matters: 5 differs from 5.0.
func withType(in *image, typ reflect.Type) *image {
	out := *in
	out.typ = typ
	out.zero = false
	out.sum = mix(in.sum, maphash.String(hashSeed, typ.String()))
	return &out
}

// String returns a summary short enough for one line of a report.
func (m *image) String() string {
	if m == nil {
		return "absent"
	}
	return excerpt(m.format(3), 0)
}

const shownValue = 120 // longest value that a report shows, in bytes

// excerpt returns a part of a long text that includes the byte at an offset.
func excerpt(text string, at int) string {
	if from := min(at-shownValue/3, len(text)-shownValue); from > 0 {
		text = "..." + strings.ToValidUTF8(text[from:], "")
	}
	if len(text) > shownValue+len("...") {
		text = strings.ToValidUTF8(text[:shownValue], "") + "..."
	}
	return text
}

func (m *image) format(depth int) string {
	switch {
	case m.form == leaf:
		return m.text
	case m.form == quoted:
		return strconv.Quote(m.text)
	case len(m.parts) == 0 && m.form != record:
		return "empty"
	case m.form == list && (depth == 0 || len(m.parts) > 8), m.form == table && (depth == 0 || len(m.parts) > 4):
		return count(len(m.parts), "entry", "entries")
	}
	var b strings.Builder
	b.WriteByte('{')
	for i, p := range m.parts {
		if i > 0 {
			b.WriteString(", ")
		}
		if b.Len() > 120 || depth == 0 {
			b.WriteString("...")
			break
		}
		if m.form != list {
			b.WriteString(strings.Trim(p.name, "[]."))
			b.WriteString(": ")
		}
		b.WriteString(p.format(depth - 1))
	}
	b.WriteByte('}')
	return b.String()
}

func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return strconv.Itoa(n) + " " + many
}

// difference is a path at which two images differ.
type difference struct {
	path          string // the fields and keys that lead here from the machine
	kind          string // path with [*] in place of every key and index
	before, after *image // nil if the value is absent
}

func (d difference) sides() (before, after string) {
	if d.before == nil || d.after == nil {
		return d.before.String(), d.after.String()
	}
	before, after = d.before.format(3), d.after.format(3)
	same := 0
	for same < min(len(before), len(after)) && before[same] == after[same] {
		same++
	}
	if before, after = excerpt(before, same), excerpt(after, same); d.before.typ != d.after.typ {
		before, after = typed(d.before, before), typed(d.after, after)
	}
	return before, after
}

func typed(m *image, text string) string {
	if m.typ == nil {
		return text
	}
	return fmt.Sprintf("%s (%s)", text, m.typ)
}

const maxDifferences = 200

// differences lists the deepest paths at which a and b differ, at most maxDifferences.
func differences(a, b *image) []difference {
	var out []difference
	compare(&out, difference{before: a, after: b})
	return out
}

func compare(out *[]difference, at difference) {
	a, b := at.before, at.after
	if len(*out) >= maxDifferences || a == b || a != nil && b != nil && a.sum == b.sum {
		return
	}
	if a == nil || b == nil || a.form != b.form || a.form <= quoted || a.typ != b.typ ||
		a.form != record && (len(a.parts) == 0 || len(b.parts) == 0) {
		*out = append(*out, at)
		return
	}
	if a.form == list {
		compareLists(out, at)
		return
	}
	right := make(map[string]*image, len(b.parts))
	for _, p := range b.parts {
		right[p.name] = p.image
	}
	for _, p := range a.parts {
		compare(out, at.below(p.name, a.form, p.image, right[p.name]))
		delete(right, p.name)
	}
	for _, p := range b.parts {
		if right[p.name] != nil {
			compare(out, at.below(p.name, a.form, nil, p.image))
		}
	}
}

func compareLists(out *[]difference, at difference) {
	a, b := at.before.parts, at.after.parts
	if reordered(a, b) {
		*out = append(*out, at)
		return
	}
	for i := range max(len(a), len(b)) {
		var left, right *image
		if i < len(a) {
			left = a[i].image
		}
		if i < len(b) {
			right = b[i].image
		}
		compare(out, at.below("["+strconv.Itoa(i)+"]", list, left, right))
	}
}

// reordered reports whether two lists have the same elements, in any order.
func reordered(a, b []part) bool {
	var sum uint64
	for _, p := range a {
		sum += mix(p.sum, 1)
	}
	for _, p := range b {
		sum -= mix(p.sum, 1)
	}
	return sum == 0 && len(a) == len(b)
}

func (d difference) below(name string, f form, before, after *image) difference {
	kind := name
	if f != record {
		kind = "[*]"
	}
	return difference{path: d.path + name, kind: d.kind + kind, before: before, after: after}
}
