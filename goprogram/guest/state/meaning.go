package state

import (
	"math"
	"reflect"
)

// Meaning has the parts of the source that give saved values their meaning. Save stores it, and Load compares it with
// the new version's.
type Meaning struct {
	Enums       []Enum
	Comparisons []Comparison
}

// Enum has the constants of an integer type, in the order of the source.
type Enum struct {
	// Type is PATH.NAME, without the path of the program's own package. The constants that have no named type are
	// listed under "PATH.". Those that a field of plain integers holds are also listed under FieldEnum(TYPE.FIELD).
	Type      string
	Constants []Constant
	// Escapes is set if the program may keep the numbers without their type: as plain integers, bits or indexes.
	Escapes bool
}

// FieldEnum returns Enum.Type for the constants that the field with this label holds as plain integers.
func FieldEnum(label string) string { return fieldEnumMark + label }

const fieldEnumMark = "field "

// Constant is an integer constant.
type Constant struct {
	Name  string
	Value int64
	Kind  ConstantKind
	// Flag is set if it names one bit of a value.
	Flag bool
}

// ConstantKind is the way in which a constant gets its number. Its numbers are part of the format.
type ConstantKind int

const (
	// Derived is another constant or a combination of their bits, as a default or a mask is.
	Derived ConstantKind = iota
	// Listed is counted by iota, or is a value of a protobuf enum.
	Listed
	// Scaled is a multiple of iota.
	Scaled
	// Literal has its number written out, or computed.
	Literal
	// Sentinel ends a list, as numStates does.
	Sentinel
	// Setting is an amount, such as a limit. A stored value that equals it keeps its meaning if it is retuned.
	Setting
)

// Comparison is code by which the program may keep values in order.
type Comparison struct {
	// Type is the receiver of a method, in the form of Enum.Type, or "".
	Type string
	// Name describes it to the user, and Hash is as in Function.
	Name, Hash string
}

// Encode returns the value for Config.Meaning. Unlike a table, a string costs a module no code to initialize.
func (m Meaning) Encode() string {
	appendConstant := func(b []byte, c Constant) []byte {
		b = appendHash(appendText(b, c.Name), uint64(c.Value))
		return appendBool(appendNumber(b, int(c.Kind)), c.Flag)
	}
	b := appendList(nil, m.Enums, func(b []byte, e Enum) []byte {
		return appendBool(appendList(appendText(b, e.Type), e.Constants, appendConstant), e.Escapes)
	})
	return string(appendList(b, m.Comparisons, func(b []byte, c Comparison) []byte {
		return appendText(appendText(appendText(b, c.Type), c.Name), c.Hash)
	}))
}

func decodeMeaning(text string) (m Meaning) {
	if text == "" {
		return m
	}

	r := &reader{data: []byte(text)}
	constant := func() Constant {
		return Constant{Name: r.string(), Value: int64(r.hash()), Kind: ConstantKind(r.below(math.MaxInt)), Flag: r.bool()}
	}
	m.Enums = readList(r, func() Enum {
		return Enum{Type: r.string(), Constants: readList(r, constant), Escapes: r.bool()}
	})
	m.Comparisons = readList(r, func() Comparison {
		return Comparison{Type: r.string(), Name: r.string(), Hash: r.string()}
	})
	return m
}

// enum returns the constants of a type, or nil.
func (m *Meaning) enum(typ string) *Enum {
	for i := range m.Enums {
		if m.Enums[i].Type == typ {
			return &m.Enums[i]
		}
	}
	return nil
}

// declaredName returns Enum.Type or Comparison.Type for t, or for the type that it points to.
func (c *Config) declaredName(t reflect.Type) string {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}

	switch path := t.PkgPath(); path {
	case "":
		return t.String()
	case c.ownPackage():
		return "." + structName(t)
	default:
		return path + "." + structName(t)
	}
}

// savedMeaning is the part of the annex by which Load judges edits.
type savedMeaning struct {
	// source is Config.Meaning. It is "" in the state of an earlier release.
	source string
	// integers has the result of declaredName for each shape that is an integer, and "" for the others.
	integers []string
	orders   []savedOrder
}

// noteMeaning fills that part. It calls the program's comparisons, so the state must have been written.
func (w *writer) noteMeaning() {
	m := &w.ties.annex.meaning
	m.source = w.plan.Meaning
	m.orders = w.testOrders()
	w.ties.annex.sorted = w.testSorters()

	m.integers = make([]string, len(w.plan.shapes))
	for i, s := range w.plan.shapes {
		if s.isInteger() {
			m.integers[i] = w.plan.declaredName(s.typ)
		}
	}
}

func (m *savedMeaning) append(b []byte) []byte {
	b = appendList(appendText(b, m.source), m.integers, appendText)
	return appendList(b, m.orders, func(b []byte, o savedOrder) []byte {
		return appendBool(appendText(appendNumber(b, o.shape), o.label), o.held)
	})
}

func (r *reader) savedMeaning() savedMeaning {
	order := func() savedOrder { return savedOrder{shape: r.below(math.MaxInt), label: r.string(), held: r.bool()} }
	return savedMeaning{source: r.string(), integers: readList(r, r.string), orders: readList(r, order)}
}
