package image

import (
	"fmt"
	"hash/maphash"
	"math/bits"
	"reflect"
	"strconv"
	"strings"
)

// Image is a deep copy of a value, without addresses, capacities and other details in which replicas may differ.
type Image struct {
	Form  Form
	typ   reflect.Type // the dynamic type of an interface's value; nil elsewhere
	Text  string       // the value of a leaf, as a report shows it
	Parts []Part
	Sum   uint64 // hash of the whole subtree; equal images have equal sums
	Zero  bool   // holds only zero values and empty containers
	// Unread marks a database table that could not be read. text holds the error.
	Unread bool
}

type Part struct {
	Name string // the field name or key, as a path shows it; "" in a list
	*Image
}

type Form uint8

const (
	Leaf   Form = iota // a scalar, such as a number or a time
	Quoted             // a string or byte slice
	Record             // a struct
	List               // ordered elements, such as a slice
	Table              // keyed elements, such as a map
)

var hashSeed = maphash.MakeSeed()

// Mix returns a hash of two hashes, in their order.
func Mix(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a^0x9e3779b97f4a7c15, b^0xd6e8feb86659fd93)
	return hi ^ lo ^ bits.RotateLeft64(a, 23)
}

func NewLeaf(f Form, text string, zero bool) *Image {
	return &Image{Form: f, Text: text, Zero: zero, Sum: maphash.String(hashSeed, text)}
}

// join builds an image from its parts. An empty container, or a struct whose fields are all zero, is marked as zero, so
// a nil map equals an empty one.
func join(f Form, parts []Part) *Image {
	out := &Image{Form: f, Parts: parts, Zero: f == Record || len(parts) == 0}
	for i, p := range parts {
		if f == Record {
			out.Zero = out.Zero && p.Zero
		}
		if f == List {
			out.Sum = Mix(out.Sum+uint64(i)+1, p.Sum)
		} else {
			out.Sum = Mix(Mix(out.Sum+1, maphash.String(hashSeed, p.Name)), p.Sum)
		}
	}
	return out
}

// withType returns a copy of in that records typ as its dynamic type. It is for the contents of an interface, where the
// type matters: 5 differs from 5.0.
func withType(in *Image, typ reflect.Type) *Image {
	out := *in
	out.typ = typ
	out.Zero = false
	out.Sum = Mix(in.Sum, maphash.String(hashSeed, typ.String()))
	return &out
}

// String returns a summary short enough for one line of a report.
func (m *Image) String() string {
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

func (m *Image) format(depth int) string {
	switch {
	case m.Form == Leaf:
		return m.Text
	case m.Form == Quoted:
		return strconv.Quote(m.Text)
	case len(m.Parts) == 0 && m.Form != Record:
		return "empty"
	case m.Form == List && (depth == 0 || len(m.Parts) > 8), m.Form == Table && (depth == 0 || len(m.Parts) > 4):
		if len(m.Parts) == 1 {
			return "1 entry"
		}
		return strconv.Itoa(len(m.Parts)) + " entries"
	}
	var b strings.Builder
	b.WriteByte('{')
	for i, p := range m.Parts {
		if i > 0 {
			b.WriteString(", ")
		}
		if b.Len() > 120 || depth == 0 {
			b.WriteString("...")
			break
		}
		if m.Form != List {
			b.WriteString(strings.Trim(p.Name, "[]."))
			b.WriteString(": ")
		}
		b.WriteString(p.format(depth - 1))
	}
	b.WriteByte('}')
	return b.String()
}

// Difference is a path at which two images differ.
type Difference struct {
	Path          string // the fields and keys that lead here from the machine
	Kind          string // path with [*] in place of every key and index
	Before, After *Image // nil if the value is absent
}

func (d Difference) Sides() (before, after string) {
	if d.Before == nil || d.After == nil {
		return d.Before.String(), d.After.String()
	}
	before, after = d.Before.format(3), d.After.format(3)
	same := 0
	for same < min(len(before), len(after)) && before[same] == after[same] {
		same++
	}
	if before, after = excerpt(before, same), excerpt(after, same); d.Before.typ != d.After.typ {
		before, after = typed(d.Before, before), typed(d.After, after)
	}
	return before, after
}

func typed(m *Image, text string) string {
	if m.typ == nil {
		return text
	}
	return fmt.Sprintf("%s (%s)", text, m.typ)
}

const maxDifferences = 200

// Differences lists the deepest paths at which a and b differ, at most maxDifferences.
func Differences(a, b *Image) []Difference {
	var out []Difference
	compare(&out, Difference{Before: a, After: b})
	return out
}

func compare(out *[]Difference, at Difference) {
	a, b := at.Before, at.After
	if len(*out) >= maxDifferences || a == b || a != nil && b != nil && a.Sum == b.Sum {
		return
	}
	if a == nil || b == nil || a.Form != b.Form || a.Form <= Quoted || a.typ != b.typ ||
		a.Form != Record && (len(a.Parts) == 0 || len(b.Parts) == 0) {
		*out = append(*out, at)
		return
	}
	if a.Form == List {
		compareLists(out, at)
		return
	}
	right := make(map[string]*Image, len(b.Parts))
	for _, p := range b.Parts {
		right[p.Name] = p.Image
	}
	for _, p := range a.Parts {
		compare(out, at.Below(p.Name, a.Form, p.Image, right[p.Name]))
		delete(right, p.Name)
	}
	for _, p := range b.Parts {
		if right[p.Name] != nil {
			compare(out, at.Below(p.Name, a.Form, nil, p.Image))
		}
	}
}

func compareLists(out *[]Difference, at Difference) {
	a, b := at.Before.Parts, at.After.Parts
	if reordered(a, b) {
		*out = append(*out, at)
		return
	}
	for i := range max(len(a), len(b)) {
		var left, right *Image
		if i < len(a) {
			left = a[i].Image
		}
		if i < len(b) {
			right = b[i].Image
		}
		compare(out, at.Below("["+strconv.Itoa(i)+"]", List, left, right))
	}
}

// reordered reports whether two lists have the same elements, in any order.
func reordered(a, b []Part) bool {
	var sum uint64
	for _, p := range a {
		sum += Mix(p.Sum, 1)
	}
	for _, p := range b {
		sum -= Mix(p.Sum, 1)
	}
	return sum == 0 && len(a) == len(b)
}

func (d Difference) Below(name string, f Form, before, after *Image) Difference {
	kind := name
	if f != Record {
		kind = "[*]"
	}
	return Difference{Path: d.Path + name, Kind: d.Kind + kind, Before: before, After: after}
}
