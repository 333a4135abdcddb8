package clientjson

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
)

// Section names the custom section that has a module's Table. It is only advice for generators, and a later release may
// ignore it. A module that has it takes calls with codec.TypedReplySuffix.
const Section = program.PrivateSection + program.GoMetadata + ":json"

// Table describes the JSON that a program's methods take.
type Table struct {
	Shapes []Shape `json:"shapes"`
	// Methods has, by their names in the module, the methods for which a call in JSON can differ from one in Candid.
	Methods map[string]*Method `json:"methods"`
}

// Method describes the parameters of a method.
type Method struct {
	Params []Ref `json:"params"`

	table *Table
	// kinds has those of all shapes within Params.
	kinds map[Kind]bool
	// isRepairable is set if Repair may change an argument.
	isRepairable bool
}

// Ref is an index in Table.Shapes. Types may be recursive.
type Ref int

// Kind is the kind of a Shape.
type Kind string

// The kinds, most of which are those of Go.
const (
	Bool    Kind = "bool"
	Integer Kind = "integer"
	Float   Kind = "float"
	String  Kind = "string"
	Bytes   Kind = "bytes"
	Time    Kind = "time"
	Pointer Kind = "pointer"
	Slice   Kind = "slice"
	Array   Kind = "array"
	Map     Kind = "map"
	Struct  Kind = "struct"
	Any     Kind = "any"
	Raw     Kind = "raw"    // json.RawMessage
	Number  Kind = "number" // json.Number
	Text    Kind = "text"   // a type with UnmarshalText
	Custom  Kind = "custom" // a type with UnmarshalJSON
	Null    Kind = "null"   // a type for which encoding/json takes only null, such as a map with struct keys
)

// Shape describes the JSON of one Go type.
type Shape struct {
	Kind Kind `json:"kind"`
	// Name is that of the Go type, for messages.
	Name string `json:"name,omitempty"`
	// Range is the Candid type with the values of an Integer, and Len the length of an Array.
	Range candid.Kind `json:"range,omitempty"`
	Len   int         `json:"len,omitempty"`

	Key    Ref     `json:"key,omitempty"`
	Elem   Ref     `json:"elem,omitempty"`
	Fields []Field `json:"fields,omitempty"`
	// Hidden has the Paths of the fields that Candid has and JSON lacks, such as because another has the same name.
	Hidden [][]uint32 `json:"hidden,omitempty"`
	// Lossy is set for a struct with such a field whose zero Candid may not have, and with Open.
	Lossy bool `json:"lossy,omitempty"`
	// Open is set for a struct that keeps the members that no field has, in a field with the option embed.
	Open bool `json:"open,omitempty"`

	// Constants are the declared values of a String or an Integer, or the texts that an unmarshaler's source suggests.
	Constants []string `json:"constants,omitempty"`
	// Guesses are further texts to try, for an unmarshaler whose source suggests few.
	Guesses []string `json:"guesses,omitempty"`
	// Inputs are the types into which an UnmarshalJSON decodes its input.
	Inputs []Ref `json:"inputs,omitempty"`
	// Underlying is the shape of a type without its unmarshaler, or nil.
	Underlying *Ref `json:"underlying,omitempty"`
}

// Field is a member of an object.
type Field struct {
	Name string `json:"name"`
	// Path has the IDs of the Candid fields that lead to it through embedded structs.
	Path  []uint32 `json:"path"`
	Shape Ref      `json:"shape"`
	// Quoted is the option "string" of its tag.
	Quoted bool `json:"quoted,omitempty"`
	// Always is set for a field of a result that is never omitted.
	Always bool `json:"always,omitempty"`
}

// inner returns the shapes directly within s.
func (s *Shape) inner() []Ref {
	refs := slices.Clone(s.Inputs)
	if s.Underlying != nil {
		refs = append(refs, *s.Underlying)
	}
	switch s.Kind {
	case Map:
		refs = append(refs, s.Key, s.Elem)
	case Pointer, Slice, Array:
		refs = append(refs, s.Elem)
	}
	for _, f := range s.Fields {
		refs = append(refs, f.Shape)
	}
	return refs
}

// Encode returns the contents of the Section.
func (t *Table) Encode() string {
	text, _ := json.Marshal(t) // it has no cycles
	return string(text)
}

// Load returns the methods in a Section. An invalid one has none.
func Load(section []byte) map[string]*Method {
	t := new(Table)
	if json.Unmarshal(section, t) != nil || !t.isValid() {
		return nil
	}

	for _, m := range t.Methods {
		m.table = t
		m.kinds = map[Kind]bool{}
		t.walk(m.Params, map[Ref]bool{}, func(s *Shape) {
			m.kinds[s.Kind] = true
			m.isRepairable = m.isRepairable || t.isRepairable(s)
		})
	}
	return t.Methods
}

func (t *Table) isValid() bool {
	isOutside := func(r Ref) bool { return r < 0 || int(r) >= len(t.Shapes) }
	for _, m := range t.Methods {
		if m == nil || slices.ContainsFunc(m.Params, isOutside) {
			return false
		}
	}

	lacksPath := func(f Field) bool { return len(f.Path) == 0 }
	return !slices.ContainsFunc(t.Shapes, func(s Shape) bool {
		lacksRange := s.Kind == Integer && s.Range.Bits() == 0
		return lacksRange || slices.ContainsFunc(s.inner(), isOutside) || slices.ContainsFunc(s.Fields, lacksPath)
	})
}

// walk visits the shapes in refs and all within them, once each.
func (t *Table) walk(refs []Ref, seen map[Ref]bool, visit func(*Shape)) {
	for _, r := range refs {
		if !seen[r] {
			seen[r] = true
			visit(&t.Shapes[r])
			t.walk(t.Shapes[r].inner(), seen, visit)
		}
	}
}

// IsPlain reports whether JSON and Candid give the same values for a shape.
func (t *Table) IsPlain(r Ref) bool {
	isPlain := true
	t.walk([]Ref{r}, map[Ref]bool{}, func(s *Shape) {
		candidHasMore := s.Lossy || s.Hidden != nil || (s.Kind == Pointer && t.Shapes[s.Elem].Kind == Pointer)
		if candidHasMore || !slices.Contains([]Kind{Bool, Integer, String, Pointer, Array, Struct}, s.Kind) {
			isPlain = false
		}
	})
	return isPlain
}

// Shape returns a shape within the parameters of a method from Load.
func (m *Method) Shape(r Ref) *Shape { return &m.table.Shapes[r] }

// HasOwnJSON reports whether a Go type with this name, without its package, has a marshaler or unmarshaler in the
// method's table.
func (m *Method) HasOwnJSON(name string) bool {
	return slices.ContainsFunc(m.table.Shapes, func(s Shape) bool {
		return (s.Kind == Text || s.Kind == Custom) && (s.Name == name || strings.HasSuffix(s.Name, "."+name))
	})
}

// Pointee returns the shape that r has behind its pointers, if any.
func (m *Method) Pointee(r Ref) Ref {
	for range m.table.Shapes { // a pointer may point to itself
		if m.Shape(r).Kind != Pointer {
			break
		}
		r = m.Shape(r).Elem
	}
	return r
}

// HasFreeInput reports whether the method takes JSON whose structure its Candid types do not show.
func (m *Method) HasFreeInput() bool { return m.kinds[Custom] || m.kinds[Any] || m.kinds[Raw] }

// KeepsText reports whether the method takes a value that may keep its JSON as it was written.
func (m *Method) KeepsText() bool { return m.kinds[Custom] || m.kinds[Raw] }

// HasUnmarshaler reports whether the method takes a type with UnmarshalJSON or UnmarshalText.
func (m *Method) HasUnmarshaler() bool { return m.kinds[Custom] || m.kinds[Text] }

// UnmarshalsInteger reports whether the method takes a type whose UnmarshalJSON decodes its input as an integer.
func (m *Method) UnmarshalsInteger() (found bool) {
	isInteger := func(r Ref) bool { return m.table.Shapes[r].Kind == Integer }
	m.table.walk(m.Params, map[Ref]bool{}, func(s *Shape) { found = found || slices.ContainsFunc(s.Inputs, isInteger) })
	return found
}
