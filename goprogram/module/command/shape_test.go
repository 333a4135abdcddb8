package command

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// This file has the notation in which the tests write shapes. Load copies a shape, so tests may share one.

var (
	boolShape   = &Shape{Kind: Bool}
	stringShape = &Shape{Kind: String}
	bytesShape  = &Shape{Kind: Bytes}
	timeShape   = &Shape{Kind: Time}
)

func intOf(bits int) *Shape      { return &Shape{Kind: Int, Bits: bits} }
func uintOf(bits int) *Shape     { return &Shape{Kind: Uint, Bits: bits} }
func floatOf(bits int) *Shape    { return &Shape{Kind: Float, Bits: bits} }
func pointerTo(s *Shape) *Shape  { return &Shape{Kind: Pointer, Elem: s} }
func listOf(s *Shape) *Shape     { return &Shape{Kind: List, Elem: s} }
func fixedTo(text string) *Shape { return &Shape{Kind: String, Fixed: &Constant{Value: text}} }

func field(name string, s *Shape) Field { return Field{Name: name, Wire: name, Shape: s} }

func tagged(name, encoding string, number int, s *Shape) Field {
	return Field{Name: name, Encoding: encoding, Number: number, Shape: s}
}

func structOf(name string, fields ...Field) *Shape {
	return &Shape{Kind: Struct, Name: name, Fields: fields}
}

func mapOf(key, value *Shape) *Shape {
	return &Shape{Kind: Map, Elem: structOf("", field("Key", key), field("Value", value))}
}

// encodedAs returns the shape of a byte slice that holds the given values.
func encodedAs(format Format, values ...*Shape) *Shape {
	s := &Shape{Kind: Encoded, Format: format, Carrier: Bytes}
	for _, v := range values {
		s.Fields = append(s.Fields, Field{Shape: v})
	}
	return s
}

// with returns a copy of s after a change.
func with(s *Shape, change func(*Shape)) *Shape {
	changed := *s
	change(&changed)
	return &changed
}

func formOf(params ...*Shape) *Form {
	f := &Form{Params: structOf("")}
	for _, p := range params {
		f.Params.Fields = append(f.Params.Fields, Field{Shape: p})
	}
	return f
}

func parseService(t testing.TB, params string) *candid.Description {
	t.Helper()
	d, err := candid.Parse("service : { apply : (" + params + ") -> () }")
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// load passes forms through a module's section. It returns nil if Load leaves the method out.
func load(t testing.TB, params string, forms ...*Form) *Method {
	t.Helper()
	return Load([]byte(Methods{"apply": {Forms: forms}}.Encode()), parseService(t, params))["apply"]
}

// applyMethod returns the method apply(blob), with a form for each shape.
func applyMethod(t testing.TB, commands ...*Shape) *Method {
	t.Helper()
	var forms []*Form
	for _, s := range commands {
		forms = append(forms, formOf(s))
	}

	m := load(t, "blob", forms...)
	if m == nil {
		t.Fatal("Load refuses the forms")
	}
	return m
}

// blobHeader begins a Candid message of one blob.
const blobHeader = "DIDL\x01\x6d\x7b\x01\x00"

// applyMessage returns the message that passes data to apply(blob).
func applyMessage[T string | []byte](data T) []byte {
	return slices.Concat([]byte(blobHeader), binary.AppendUvarint(nil, uint64(len(data))), []byte(data))
}

// blobIn is the inverse of applyMessage.
func blobIn(t testing.TB, message []byte) []byte {
	t.Helper()
	args, err := candid.Args(message)
	if err != nil || len(args) != 1 {
		t.Fatalf("%q is no message of one argument: %v", message, err)
	}
	data, err := args[0].Blob()
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// typedArgument returns the typed argument of a form, given its Candid text.
func typedArgument(t testing.TB, f *Form, text string) []byte {
	t.Helper()
	typed, err := candid.Encode(text, f.Types())
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return typed
}

// roundTrip returns the message of apply(blob) for free values of the fields of an Encoded shape, and the method. It
// checks that Decode returns the same values.
func roundTrip(t *testing.T, command *Shape, values ...any) (message []byte, _ *Method) {
	t.Helper()
	m := applyMethod(t, command)
	f := m.Forms[0]
	typed := f.free.encode([]any{[]any{values}})

	message = f.Encode(typed)
	if found, back := m.Decode(message); found != f || !slices.Equal(back, typed) {
		t.Errorf("Decode(%q) = %q, want %q", message, back, typed)
	}
	return message, m
}

// encode returns the bytes that the program's decoder gets in a round trip.
func encode(t *testing.T, command *Shape, values ...any) []byte {
	t.Helper()
	message, _ := roundTrip(t, command, values...)
	return blobIn(t, message)
}
