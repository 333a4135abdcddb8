package derive

import (
	_ "embed"
	"encoding/json"
	"go/types"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/sourcetest"
)

// checked returns a Deriver, and the types in a file. Its own Unmarshal counts as package json's.
func checked(t *testing.T, text string) (*Deriver, func(name string) types.Type) {
	code := sourcetest.Load(t, "json", text, nil)
	d := &Deriver{Code: code, Texts: func(types.Object) (_, _ []string) { return nil, nil }}
	return d, func(name string) types.Type { return code.Root.Types.Scope().Lookup(name).Type() }
}

//go:embed types_test.go
var compiledTypes string

func TestShapesAgreeWithPackageJSON(t *testing.T) {
	d, typeOf := checked(t, compiledTypes)
	for _, v := range []any{Embedding{Right: &Right{Tagged: &Tagged{}}}, Tagged{}, Plain{}} {
		typ := reflect.TypeOf(v)
		shape := d.Shape(typeOf(typ.Name()))

		var members map[string]any
		if text, err := json.Marshal(v); err != nil || json.Unmarshal(text, &members) != nil {
			t.Fatal(err)
		}
		var names []string
		for _, f := range d.Table.Shapes[shape].Fields {
			names = append(names, f.Name)
		}
		slices.Sort(names)
		if want := slices.Sorted(maps.Keys(members)); !slices.Equal(names, want) {
			t.Errorf("%v has the fields %q, want %q", typ, names, want)
		}

		for _, example := range d.Table.Examples(shape) {
			if err := json.Unmarshal([]byte(example), reflect.New(typ).Interface()); err != nil && example != "" {
				t.Errorf("%s: %v", example, err)
			}
		}
	}
}

func TestMayFailToMarshal(t *testing.T) {
	_, typeOf := checked(t, compiledTypes)
	for name, want := range map[string]bool{"Plain": false, "Embedding": true, "ByStruct": true} {
		if got := MayFailToMarshal(typeOf(name)); got != want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

const unmarshalers = `package json

func Unmarshal([]byte, any) error { return nil }

type Set[T comparable] struct{ members map[T]bool }
type Flags = Set[bool]

func (s *Set[E]) UnmarshalJSON(text []byte) error { var list []E; return Unmarshal(text, &list) }

type Event struct{ body any }
type Paid struct{ Cents int }

func (e *Event) UnmarshalJSON(text []byte) error { return e.decode(text) }
func (e *Event) decode(text []byte) error {
	var head struct{ Kind string }
	Unmarshal(text, &head)
	e.body = &Paid{}
	return Unmarshal(text, e.body)
}

type Nullable struct{ inner struct{ value int; valid bool } }

func (n *Nullable) UnmarshalJSON([]byte) error { return nil }
`

func TestTheInputsOfUnmarshalers(t *testing.T) {
	d, typeOf := checked(t, unmarshalers)
	for name, want := range map[string]string{"Flags": "[true", "Event": `","Cents":`, "Nullable": "\n3\n"} {
		shape := d.Shape(typeOf(name))
		var examples []string
		for _, input := range d.Table.Shapes[shape].Inputs {
			examples = append(examples, d.Table.Examples(input)...)
		}
		if !strings.Contains(strings.Join(examples, "\n"), want) {
			t.Errorf("no input of %s has %q: %q", name, want, examples)
		}
	}
}

func TestPointerWithOnlyHiddenFieldsStaysNil(t *testing.T) {
	d, typeOf := checked(t, `package json
type Inner struct{ Tags []string }
type Outer struct { *Inner; Tags int }
type Bare struct { Inner; Tags int }`)

	if s := d.structShape(typeOf("Outer")); len(s.Hidden) != 1 || len(s.Hidden[0]) != 1 || s.Lossy {
		t.Errorf("got %+v, want only the pointer hidden", s)
	}
	if s := d.structShape(typeOf("Bare")); len(s.Hidden) != 1 || !s.Lossy {
		t.Errorf("got %+v, want a doubt about the empty list", s)
	}
}
