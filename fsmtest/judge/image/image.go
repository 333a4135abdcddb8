package image

import (
	"cmp"
	"math/bits"
	"slices"
	"strconv"
	"strings"
)

// Image is a deep copy of a value, without addresses, capacities and other details in which replicas may differ. It has
// no cycles, but may share subtrees with itself and with other images, so it must not be changed.
type Image struct {
	Form Form
	Zero bool // holds only zero values and empty containers
	// Unread marks a database or a table that could not be read, a transaction, or memory outside Go's heap.
	Unread bool
	traits traits
	// formulas has the ways in which a number follows from the container around it.
	formulas formulas

	Text  string // the value of a leaf, as a report shows it
	Parts []Part
	// Sum is a hash of the whole subtree, and the same in every process. Images with equal sums have no differences.
	// The converse fails only for unread parts, and for numbers that follow from a container's layout.
	Sum uint64

	typ   string // the dynamic type of an interface's value; "" elsewhere
	owner string // the type of a struct, as a directive names it

	// The other fields are not encoded.

	// how describes the fields of a struct.
	how *layout
	// link is the target of a back edge, or the value in a box.
	link *Image
}

// traits are the facts about an image that a comparison needs, besides its contents.
type traits uint32

const (
	scalar      traits = 1 << iota // a number, a flag or a time
	own                            // a struct of the user's, or the package variables
	single                         // a struct that is no node of a list or a tree
	stored                         // a database
	holdsStore                     // a database, or a value that leads to one
	provisional                    // a database as in Difference.Provisional
	resident                       // a database as in Difference.Resident
	optional                       // an expired row or an unused table, which may as well be absent
	named                          // its keys are the names of tables or buckets
	indexed                        // its first part has rows, and the others have indexes of them
	unordered                      // a list whose order means nothing
	heaped                         // such a list that is a heap
	candidate                      // a number that may follow from its container
	errorValue                     // an error, of which only the text is kept

	// The others mark what normalize must rewrite.

	pending // it leads to a cycle or to a container with a layout
	back    // a pointer that closes a cycle
	boxed   // a pending value in an interface
)

// formulas is a set of ways in which a number follows from its container. The bits have a meaning only for one field.
type formulas uint16

// is reports whether m has one of the traits. It may be nil.
func (m *Image) is(t traits) bool { return m != nil && m.traits&t != 0 }

// with returns a copy of m that has further traits.
func (m *Image) with(t traits) *Image {
	out := *m
	out.traits |= t
	return &out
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

// Mix returns a hash of two hashes, in their order.
func Mix(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a^0x9e3779b97f4a7c15, b^0xd6e8feb86659fd93)
	return hi ^ lo ^ bits.RotateLeft64(a, 23)
}

// hashOf returns a hash of a text. Package maphash would give another one in each process.
func hashOf(text string) uint64 {
	sum := Mix(uint64(len(text)), 0)
	for ; len(text) >= 8; text = text[8:] {
		sum = Mix(sum, uint64(text[0])|uint64(text[1])<<8|uint64(text[2])<<16|uint64(text[3])<<24|
			uint64(text[4])<<32|uint64(text[5])<<40|uint64(text[6])<<48|uint64(text[7])<<56)
	}

	var rest uint64
	for i := range len(text) {
		rest = rest<<8 | uint64(text[i])
	}
	return Mix(sum, rest)
}

func NewLeaf(f Form, text string, zero bool) *Image {
	return &Image{Form: f, Text: text, Zero: zero, Sum: hashOf(text) + uint64(f)}
}

// Join returns a record of package variables, whose names are such as ".counter".
func Join(parts []Part) *Image { return join(Record, parts).with(own | single) }

// join builds an image from its parts. An empty container, or a struct whose fields are all zero, is marked as zero, so
// a nil map equals an empty one.
func join(f Form, parts []Part) *Image {
	out := &Image{Form: f, Parts: parts, Zero: f == Record || len(parts) == 0}
	for i, p := range parts {
		out.traits |= p.traits & (holdsStore | pending)
		if f == Record {
			out.Zero = out.Zero && p.Zero
		}
		if f == List {
			out.Sum = Mix(out.Sum+uint64(i)+1, p.Sum)
		} else {
			out.Sum = Mix(Mix(out.Sum+1, hashOf(p.Name)), p.Sum)
		}
	}
	return out
}

// withType returns a copy of in that records typ as its dynamic type. It is for the contents of an interface, where the
// type matters: 5 differs from 5.0.
func withType(in *Image, typ string) *Image {
	out := *in
	out.typ = typ
	out.Zero = false
	out.Sum = Mix(in.Sum, hashOf(typ))
	if in.is(pending) {
		out.traits = in.traits&^back | boxed
		out.link = in
	}
	return &out
}

// joinUnordered returns a list of elements whose order means nothing. It sorts them in place.
func joinUnordered(elements []Part) *Image {
	slices.SortFunc(elements, compareElements)
	out := join(List, elements)
	out.traits |= unordered
	return out
}

// compareElements orders structs by their first fields, so that a row keeps its place if a later field differs.
func compareElements(a, b Part) int {
	if c := cmp.Or(cmp.Compare(a.Form, b.Form), cmp.Compare(len(a.Parts), len(b.Parts))); c != 0 {
		return c
	}

	key := func(field Part) uint64 {
		if field.is(pending | candidate) {
			return 0
		}
		return field.Sum
	}
	for i := 0; i < len(a.Parts) && a.Form == Record; i++ {
		if c := cmp.Compare(key(a.Parts[i]), key(b.Parts[i])); c != 0 {
			return c
		}
	}
	return cmp.Compare(a.Sum, b.Sum)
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
