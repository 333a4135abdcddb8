package clientjson

import (
	"cmp"
	"encoding/base64"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Values supplies the scalars of generated JSON. Those of a search include the IDs in earlier replies.
type Values interface {
	Text() string
	// Integer may exceed the range of k.
	Integer(k candid.Kind) *big.Int
	Time() time.Time
}

// generate returns a new value of a shape.
func (w *Writer) generate(r Ref) string {
	w.result.Altered = true
	w.room--
	if w.room < 0 {
		return null
	}

	s := &w.table.Shapes[r]
	switch s.Kind {
	case Text, Custom:
		return w.unmarshaled(s, candid.Raw{})
	case Any, Raw:
		// An unmarshaler may put off a part of its input until it knows that part's type.
		if w.within != nil && len(w.within.Inputs) > 1 && w.percent(70) {
			return w.generate(pick(w, w.within.Inputs))
		}
		return w.free(freeDepth)
	case Pointer:
		if w.percent(20) {
			return null
		}
		return w.generate(s.Elem)
	case Struct:
		return w.object(s, func(f Field) string {
			if w.percent(10) {
				return absent
			}
			return w.generate(f.Shape)
		})
	case Slice:
		return array(repeat(w.length(), func() string { return w.generate(s.Elem) }))
	case Array:
		return array(w.padded(s, repeat(min(s.Len, w.room), func() string { return w.generate(s.Elem) })))
	case Map:
		return object(repeat(w.length(), func() string { return member(w.generate(s.Key), w.generate(s.Elem)) }))
	}
	return w.generateScalar(s)
}

func (w *Writer) generateScalar(s *Shape) string {
	isConstant := len(s.Constants) > 0 && w.percent(80)
	switch {
	case s.Kind == Bool:
		return strconv.FormatBool(w.percent(50))
	case s.Kind == Integer && isConstant:
		return string(ValueText([]byte(pick(w, s.Constants))))
	case s.Kind == Integer:
		return w.integer(s.Range)
	case s.Kind == Float || s.Kind == Number:
		return w.number()
	case s.Kind == String && isConstant:
		return Literal(pick(w, s.Constants))
	case s.Kind == String:
		return w.text()
	case s.Kind == Bytes:
		return Literal(base64.StdEncoding.EncodeToString([]byte(w.values.Text())))
	case s.Kind == Time:
		text, _ := w.time(w.values.Time())
		return cmp.Or(text, null)
	}
	return null
}

// freeDepth is the nesting of a value for an any.
const freeDepth = 2

// free returns a small value of any type.
func (w *Writer) free(depth int) string {
	kinds := 12
	if depth == 0 {
		kinds = 8
	}

	switch n := w.random.IntN(kinds); {
	case n < 3:
		return w.text()
	case n < 6:
		return w.number()
	case n < 8:
		return pick(w, []string{null, null, "true", "false"})
	case n < 9:
		return array(repeat(w.length(), func() string { return w.free(depth - 1) }))
	}
	return object(repeat(w.length(), func() string { return member(w.text(), w.free(depth-1)) }))
}

// text returns a string. Within an unmarshaler, that is often one of its constants, such as the name of a variant.
func (w *Writer) text() string {
	if w.within != nil && len(w.within.Constants) > 0 && w.percent(50) {
		return Literal(pick(w, w.within.Constants))
	}
	return Literal(w.values.Text())
}

func (w *Writer) integer(k candid.Kind) string {
	return candid.Integer(k, candid.AppendInteger(nil, k, w.values.Integer(k))).String()
}

func (w *Writer) number() string {
	return w.integer(candid.Int64) + pick(w, []string{"", "", "", "", "", "", ".5", ".25", ".0", "e2", "e30", "e300"})
}

func (w *Writer) length() int { return pick(w, []int{0, 1, 1, 1, 2, 3}) }

func repeat(n int, next func() string) (texts []string) {
	for range n {
		texts = append(texts, next())
	}
	return texts
}

// smallValues are few, so that calls meet at the same key. They are those of a chaos run's generated calls.
type smallValues struct{ *rand.Rand }

func (v smallValues) Text() string                 { return "key" + strconv.Itoa(v.IntN(4)) }
func (v smallValues) Integer(candid.Kind) *big.Int { return big.NewInt(v.Int64N(4)) }
func (v smallValues) Time() time.Time              { return time.Date(2030, 1, 1+v.IntN(4), 12, 0, 0, 0, time.UTC) }

// NewSmallWriter returns a Writer that generates only a few small scalars.
func NewSmallWriter(seed uint64) *Writer {
	random := rand.New(rand.NewPCG(seed, 0))
	return NewWriter(random, smallValues{random})
}

// Examples returns texts for a JSON value of a shape, most of which it is likely to accept. The likeliest come first,
// and some come more than once.
func (t *Table) Examples(r Ref) []string {
	const count, maxBytes = 20, 400
	w, uses := NewSmallWriter(1), map[string]int{}
	texts := repeat(count, func() string {
		w.begin(t, style{})
		text := w.generate(r)
		uses[text]++
		return text
	})

	texts = slices.DeleteFunc(texts, func(text string) bool { return text == null || len(text) > maxBytes })
	slices.SortStableFunc(texts, func(a, b string) int { return uses[b] - uses[a] })
	return append(texts, null, absent, absent)
}
