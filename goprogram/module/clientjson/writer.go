package clientjson

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// Writer translates arguments from Candid to JSON.
type Writer struct {
	random *rand.Rand
	values Values
	// forms has what the Writer has learned of each unmarshaler (see unmarshaler.go).
	forms map[*Shape][]*form

	// The remaining fields describe the current argument.
	table  *Table
	style  style
	result Argument
	used   []*form
	// within is the innermost shape with UnmarshalJSON, or nil.
	within *Shape
	// holes counts the values so far that could be left out.
	holes int
	depth int
	// room is the number of values that may still be generated.
	room int
}

// NewWriter returns a Writer that takes all its random numbers from random.
func NewWriter(random *rand.Rand, values Values) *Writer {
	return &Writer{random: random, values: values, forms: map[*Shape][]*form{}}
}

// Argument is a translated argument.
type Argument struct {
	// JSON is the array of the values, with codec.TypedReplySuffix. It is nil if the argument does not fit the method.
	JSON []byte
	// Doubt, unless it is "", names a value that the method may not get through JSON, such as "the number NaN".
	Doubt string
	// Altered is set if JSON has other values than the Candid argument.
	Altered bool
}

// style says how an argument is varied.
type style struct {
	// hole is the number of the one value that is absent or null, from 1. It is 0 if there is none.
	hole int
	// omitsEmpty leaves out the empty slices and maps. zones gives times an offset.
	omitsEmpty, zones bool
	// likeliest gives each unmarshaler the form that it most likely accepts.
	likeliest bool
	// digits gives the unmarshaler of an integer without names its decimal digits.
	digits bool
	// freshPercent is the share of the free inputs that are generated anew.
	freshPercent int
}

const (
	// maxGenerated limits the values that are generated for one argument, and maxDepth the nesting of all.
	maxGenerated = 200
	maxDepth     = 400
)

// Translate returns the same values in JSON, as far as that has them.
func (w *Writer) Translate(m *Method, message []byte) Argument {
	return w.write(m, message, style{likeliest: true})
}

// Exact returns the JSON of each of the values, which have the shapes of m.Params. ok is false unless that certainly
// stands for the same values.
func (m *Method) Exact(values []candid.Raw) (texts []string, ok bool) {
	if m == nil || len(values) != len(m.Params) {
		return nil, false
	}

	w := NewSmallWriter(0)
	w.begin(m.table, style{likeliest: true})
	for i, r := range m.Params {
		texts = append(texts, cmp.Or(w.value(r, values[i]), null))
	}
	return texts, w.result.Doubt == "" && !w.result.Altered
}

// TranslateIDs is like Translate, but takes an integer whose unmarshaler knows no names for an ID in decimal.
func (w *Writer) TranslateIDs(m *Method, message []byte) Argument {
	return w.write(m, message, style{likeliest: true, digits: true})
}

// Vary is like Translate, but mostly changes what only JSON can express.
func (w *Writer) Vary(m *Method, message []byte) Argument {
	s := style{omitsEmpty: w.percent(30), zones: w.percent(50), freshPercent: pick(w, []int{0, 30, 70, 100})}
	a := w.write(m, message, s)

	// A call with several holes would seldom pass the method's own validation.
	if w.holes > 0 && w.percent(40) {
		s.hole = 1 + w.random.IntN(w.holes)
		return w.write(m, message, s)
	}
	return a
}

func (w *Writer) write(m *Method, message []byte, s style) Argument {
	w.begin(m.table, s)
	args, err := candid.Args(message)
	if err != nil || len(args) != len(m.Params) {
		return Argument{}
	}

	texts := make([]string, len(args))
	for i, r := range m.Params {
		texts[i] = cmp.Or(w.value(r, args[i]), null)
	}
	w.result.JSON = []byte(array(texts) + codec.TypedReplySuffix)
	return w.result
}

func (w *Writer) begin(t *Table, s style) {
	w.table = t
	w.style = s
	w.result = Argument{}
	w.used = w.used[:0]
	w.holes = 0
	w.room = maxGenerated
}

// absent is the text of a value that a struct leaves out. Anywhere else it becomes null.
const absent = ""

// value returns the JSON of v, or absent. It generates a value if v does not fit the shape.
func (w *Writer) value(r Ref, v candid.Raw) string {
	w.depth++
	defer func() { w.depth-- }()

	s := &w.table.Shapes[r]
	t, _ := v.Encoded()
	switch {
	case w.depth > maxDepth:
		return w.altered(null)
	case w.isHole(s):
		if s.Kind == Struct { // it means the same as null, and is what a client would send
			return w.altered("{}")
		}
		return w.altered(pick(w, []string{absent, null}))
	case t == nil && w.within == nil:
		return absent
	case t == nil:
		return w.generate(r)
	case IsValue(t):
		return w.jsonValue(r, v)
	}

	if text, fits := w.compound(s, v); fits {
		return text
	}
	if text, fits := w.scalar(s, v); fits {
		return text
	}
	return w.generate(r)
}

// isHole counts a value whose zero only JSON can send, and reports whether this one is left out.
func (w *Writer) isHole(s *Shape) bool {
	switch s.Kind {
	case Bool, Integer, Float, String:
		if w.within == nil { // otherwise the unmarshaler may have a default
			return false
		}
	}
	w.holes++
	return w.holes == w.style.hole
}

func (w *Writer) jsonValue(r Ref, v candid.Raw) string {
	_, encoded := v.Encoded()
	switch text := contents(encoded); {
	case w.percent(w.style.freshPercent):
		return w.generate(r)
	case len(text) == 0:
		return absent
	default:
		return string(ValueText(text))
	}
}

// compound is value for the shapes that hold others. fits is false if v has another type.
func (w *Writer) compound(s *Shape, v candid.Raw) (text string, fits bool) {
	t, encoded := v.Encoded()
	mayBeNil := s.Kind == Slice || s.Kind == Map || s.Kind == Bytes
	switch {
	case s.Kind == Text || s.Kind == Custom:
		return w.unmarshaled(s, v), true
	case s.Kind == Pointer:
		return w.pointer(s, v), true
	case s.Kind == Struct && t.Kind == candid.Record:
		if s.Lossy || slices.ContainsFunc(s.Hidden, func(path []uint32) bool { return isSet(follow(v, path)) }) {
			w.doubt("a value of " + s.Name + ", whose fields do not all have a name in JSON")
		}
		return w.object(s, func(f Field) string { return w.value(f.Shape, w.field(v, f)) }), true
	case t.Kind != candid.Vec:
		return "", false
	case mayBeNil && w.style.omitsEmpty && encoded[0] == 0:
		return w.altered(absent), true
	case s.Kind == Slice || s.Kind == Array:
		var texts []string
		for _, item := range elements(v) {
			texts = append(texts, cmp.Or(w.value(s.Elem, item), null))
		}
		return array(w.padded(s, texts)), true
	case s.Kind == Map:
		var members []string
		for _, entry := range elements(v) {
			key, _ := entry.Item(0) // absent unless the entry is a pair
			elem, _ := entry.Item(1)
			members = append(members, member(w.value(s.Key, key), w.value(s.Elem, elem)))
		}
		return object(members), true
	}
	return "", false
}

// padded gives an array all its elements. A list in Candid may be shorter, but a module refuses that in JSON.
func (w *Writer) padded(s *Shape, texts []string) []string {
	if s.Kind != Array || len(texts) >= s.Len {
		return texts
	}

	zero := null
	if w.table.Shapes[s.Elem].Kind == Integer {
		zero = "0"
	}
	return append(texts, slices.Repeat([]string{zero}, min(s.Len-len(texts), maxPadding))...)
}

// maxPadding bounds the length that a module's table can ask for. No call may have more elements.
const maxPadding = 1 << 20

func (w *Writer) pointer(s *Shape, v candid.Raw) string {
	inner, isSet, _ := v.Opt() // candid.Args has validated it
	if !isSet {
		return null
	}

	text := w.value(s.Elem, inner)
	if text == null {
		w.doubt("a pointer to null")
	}
	return text
}

// field returns the value of f in a record. It is absent if the record lacks it.
func (w *Writer) field(record candid.Raw, f Field) candid.Raw {
	v := follow(record, f.Path)

	// An unmarshaler often decodes into a struct that embeds its own type.
	if t, _ := v.Encoded(); t == nil && w.within != nil && len(f.Path) > 1 {
		return follow(record, f.Path[1:])
	}
	return v
}

func follow(v candid.Raw, path []uint32) candid.Raw {
	for _, id := range path {
		v, _, _ = v.Opt() // an embedded pointer
		v, _ = v.Item(id) // absent unless v is a record
	}
	return v
}

// object returns a struct whose fields have the JSON that value returns.
func (w *Writer) object(s *Shape, value func(Field) string) string {
	var members []string
	for _, f := range s.Fields {
		text := value(f)
		if text == absent {
			continue
		}

		if f.Quoted && text != null {
			text = Literal(text)
		}
		members = append(members, member(Literal(f.Name), text))
	}
	return object(members)
}

// maxElements bounds a list of values that take no bytes.
const maxElements = 1 << 21

func elements(v candid.Raw) []candid.Raw {
	items, _ := v.Vec(maxElements) // a longer list counts as empty
	return items
}

func array(texts []string) string    { return "[" + strings.Join(texts, ",") + "]" }
func object(members []string) string { return "{" + strings.Join(members, ",") + "}" }

// member joins a key and a value, both in JSON. A key that is no string gets quotes.
func member(key, value string) string {
	if !strings.HasPrefix(key, `"`) {
		key = Literal(key)
	}
	return key + ":" + cmp.Or(value, null)
}

// altered returns text, which differs from the Candid argument.
func (w *Writer) altered(text string) string {
	w.result.Altered = true
	return text
}

func (w *Writer) doubt(value string) { w.result.Doubt = cmp.Or(w.result.Doubt, value) }

// impossible is like doubt for a value that JSON certainly lacks, which is the better explanation.
func (w *Writer) impossible(value string) { w.result.Doubt = value }

func (w *Writer) percent(n int) bool { return w.random.IntN(100) < n }

func pick[T any](w *Writer, list []T) T { return list[w.random.IntN(len(list))] }
