package image

import (
	"cmp"
	"math/bits"
	"slices"
	"strconv"
	"strings"
)

// Image is a deep copy of a value, as a tree of parts. It has no addresses, capacities or other details in which
// correct replicas may differ. It has no cycles, but may share subtrees with itself and with other images, so it must
// not be changed.
type Image struct {
	Form Form
	// Zero is set if the image holds only zero values and empty containers.
	Zero bool
	// Unread is set for a value whose contents are not known: a database or a table that could not be read, a
	// transaction, or memory that Go does not manage. It is not reported as different from any value.
	Unread bool
	traits traits
	// formulas has the formulas by which a number follows from the container around it (derived.go).
	formulas formulas

	// Text is the value of a Leaf as a report shows it, or the contents of a Quoted.
	Text string
	// Parts has the fields of a Record, the elements of a List, or the entries of a Table.
	Parts []Part
	// Sum is a hash of the whole subtree, and the same in every process. Images with equal sums have no differences.
	// The converse fails only for unread parts, and for numbers that follow from a container's layout.
	Sum uint64

	// typ is the dynamic type of a value in an interface, and otherwise "".
	typ string
	// owner is the name of a struct's type as a directive writes it, and otherwise "".
	owner string

	// The other fields serve the walk and normalize, and are not encoded.

	// info describes the type of a struct. info.fields has one entry for each part.
	info *typeInfo
	// link is the target of a backEdge, or the value inside a boxed image.
	link *Image
}

// traits is a bit set of facts about an image, besides its contents, that a comparison needs.
type traits uint32

const (
	// scalar marks a number, a bool or a time.
	scalar traits = 1 << iota
	// ownType marks a struct of the user's, or the record of the package variables.
	ownType
	// standalone marks a struct of the user's that is no node of a linked list or a tree, and an unnamed struct with
	// only scalars. Difference.Scalar needs a path of only such structs.
	standalone
	// storeRoot marks a database.
	storeRoot
	// holdsStore marks a database, and each value that leads to a database.
	holdsStore
	// provisional marks a database of goleveldb; see Difference.InLevelDB.
	provisional
	// resident marks a database of BuntDB; see Difference.InBuntDB.
	resident
	// optional marks an expired row or an unused table, whose absence on the other side is no difference.
	optional
	// namedParts marks a Table whose keys are the names of tables or buckets, and not data.
	namedParts
	// hasIndexes marks an image whose first part has the rows of a table, and whose other parts have its indexes.
	hasIndexes
	// unordered marks a List whose order means nothing. Its parts are sorted by compareElements.
	unordered
	// fromHeap marks an unordered List that is a heap.
	fromHeap
	// maybeDerived marks a number that may follow from the layout of its container.
	maybeDerived
	// errorValue marks an error, of which only the text is kept.
	errorValue

	// The other traits mark the images that normalize must rewrite.

	// unnormalized marks an image that leads to a cycle, or to a container with a layout.
	unnormalized
	// backEdge marks a pointer that closes a cycle.
	backEdge
	// boxed marks an unnormalized value in an interface.
	boxed
)

// formulas is a bit set of the formulas that give a number's actual value, such as "1 + the greater height of the
// children". The function that tries the formulas assigns the bits, so only two sets for the same field can be
// compared.
type formulas uint16

// is reports whether m has any of the traits. m may be nil.
func (m *Image) is(t traits) bool { return m != nil && m.traits&t != 0 }

// with returns a copy of m that has further traits.
func (m *Image) with(t traits) *Image {
	out := *m
	out.traits |= t
	return &out
}

// Part is a field, an element or an entry of an image.
type Part struct {
	Name string // as a path shows it, such as .Age or ["ann"]; "" in a list
	*Image
}

// Form is the kind of an image.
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

// NewLeaf returns an image without parts. f is Leaf or Quoted, and zero says whether the value is the zero of its type.
func NewLeaf(f Form, text string, zero bool) *Image {
	return &Image{Form: f, Text: text, Zero: zero, Sum: hashOf(text) + uint64(f)}
}

// Join returns a record of package variables, whose names are such as ".counter".
func Join(parts []Part) *Image { return join(Record, parts).with(ownType | standalone) }

// join builds an image from its parts. An empty container, or a struct whose fields are all zero, is marked as zero, so
// a nil map equals an empty one.
func join(f Form, parts []Part) *Image {
	out := &Image{Form: f, Parts: parts, Zero: f == Record || len(parts) == 0}
	for i, p := range parts {
		out.traits |= p.traits & (holdsStore | unnormalized)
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
	if in.is(unnormalized) {
		out.traits = in.traits&^backEdge | boxed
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

// compareElements orders the elements of an unordered list. It orders structs by their first fields, so that a record
// keeps its place, and is paired with its counterpart, if only a later field differs.
func compareElements(a, b Part) int {
	if c := cmp.Or(cmp.Compare(a.Form, b.Form), cmp.Compare(len(a.Parts), len(b.Parts))); c != 0 {
		return c
	}

	// The sums of these fields still depend on layout.
	key := func(field Part) uint64 {
		if field.is(unnormalized | maybeDerived) {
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

const maxShownBytes = 120 // longest value that a report shows, in bytes

// excerpt returns a part of a long text that includes the byte at an offset.
func excerpt(text string, at int) string {
	if from := min(at-maxShownBytes/3, len(text)-maxShownBytes); from > 0 {
		text = "..." + strings.ToValidUTF8(text[from:], "")
	}
	if len(text) > maxShownBytes+len("...") {
		text = strings.ToValidUTF8(text[:maxShownBytes], "") + "..."
	}
	return text
}

// format returns m on one line, down to the given depth. A large collection becomes its number of entries.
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
