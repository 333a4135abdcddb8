package command

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"io"
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

type decoder interface{ Decode(any) error }

// libraries has the decoders that programs use, for the formats that follow Go's types.
var libraries = map[Format]func(io.Reader) decoder{
	JSON:        func(r io.Reader) decoder { return json.NewDecoder(r) },
	Gob:         func(r io.Reader) decoder { return gob.NewDecoder(r) },
	MessagePack: func(r io.Reader) decoder { return codec.NewDecoder(r, &codec.MsgpackHandle{}) },
}

// expectDecoded checks that a format's library finds the wanted Go values in data, and nothing after them.
func expectDecoded(t *testing.T, format Format, data []byte, want ...any) {
	t.Helper()
	d := libraries[format](bytes.NewReader(data))
	for _, w := range want {
		got := reflect.New(reflect.TypeOf(w))
		if err := d.Decode(got.Interface()); err != nil {
			t.Fatalf("%q: %v", data, err)
		}
		if !reflect.DeepEqual(got.Elem().Interface(), w) {
			t.Errorf("%q is decoded as %#v, want %#v", data, got.Elem(), w)
		}
	}

	if err := d.Decode(new(any)); err != io.EOF {
		t.Errorf("after the values in %q: got %v, want EOF", data, err)
	}
}

type point struct{ X, Y int32 }

var (
	pointShape = structOf("point", field("X", intOf(32)), field("Y", intOf(32)))
	someTime   = time.Date(2026, 3, 4, 5, 6, 7, 8, time.UTC)
)

// samples has values of each shape, with the Go values that a program must receive for them.
var samples = []struct {
	name  string
	shape *Shape
	value any
	want  any
}{
	{"bool", boolShape, true, true},
	{"false", boolShape, false, false},
	{"int8", intOf(8), int64(math.MinInt8), int8(math.MinInt8)},
	{"int64", intOf(64), int64(math.MinInt64), int64(math.MinInt64)},
	{"uint16", uintOf(16), uint64(128), uint16(128)},
	{"uint64", uintOf(64), uint64(math.MaxUint64), uint64(math.MaxUint64)},
	{"float32", floatOf(32), float64(float32(0.1)), float32(0.1)},
	{"float64", floatOf(64), -1e300, -1e300},
	{"string", stringShape, "<\"é\"\n\x00>", "<\"é\"\n\x00>"},
	{"bytes", bytesShape, "\x00\xff", []byte{0, 0xff}},
	{"byte array", &Shape{Kind: Bytes, Len: 3}, "\x00\x80\xff", [3]byte{0, 0x80, 0xff}},
	{"time", timeShape, someTime, someTime},
	{"duration", &Shape{Kind: Duration}, int64(-time.Hour), -time.Hour},
	{"pointer", pointerTo(intOf(16)), int64(-2), new(int16(-2))},
	{"list", listOf(stringShape), []any{"a", "", "b"}, []string{"a", "", "b"}},
	{"array", &Shape{Kind: List, Len: 2, Elem: boolShape}, []any{false, true}, [2]bool{false, true}},
	{"map", mapOf(stringShape, boolShape), []any{[]any{"b", true}, []any{"a", false}},
		map[string]bool{"a": false, "b": true}},
	{"integer keys", mapOf(intOf(8), stringShape), []any{[]any{int64(-1), "a"}}, map[int8]string{-1: "a"}},
	{"struct", pointShape, []any{int64(0), int64(2)}, point{0, 2}},
	{"list of structs", listOf(pointShape), []any{[]any{int64(1), int64(2)}}, []point{{1, 2}}},
}

func TestLibrariesDecodeEachShape(t *testing.T) {
	for format := range libraries {
		for _, s := range samples {
			t.Run(string(format)+"/"+s.name, func(t *testing.T) {
				expectDecoded(t, format, encode(t, encodedAs(format, s.shape), s.value), s.want)

				// Within a struct, a format may leave the value out or tag it.
				outer := reflect.StructOf([]reflect.StructField{{Name: "V", Type: reflect.TypeOf(s.want)}})
				want := reflect.New(outer).Elem()
				want.Field(0).Set(reflect.ValueOf(s.want))
				command := encodedAs(format, structOf("", field("V", s.shape)))
				expectDecoded(t, format, encode(t, command, []any{s.value}), want.Interface())
			})
		}
	}
}

func TestEmptyFieldsStayNil(t *testing.T) {
	type fields struct {
		Pointer *point
		List    []bool
		Map     map[string]bool
		Last    bool
	}
	shape := structOf("", field("Pointer", pointerTo(pointShape)), field("List", listOf(boolShape)),
		field("Map", mapOf(stringShape, boolShape)), field("Last", boolShape))

	for format := range libraries {
		data := encode(t, encodedAs(format, shape), []any{nil, []any{}, []any{}, true})
		expectDecoded(t, format, data, fields{Last: true})
	}
}

// Package infer describes a slice or a map as a pointer to one. Earlier releases sent no empty ones, and the bytes that
// they have saved must stay commands.
func TestAPointerTellsEmptyFromAbsent(t *testing.T) {
	type fields struct {
		List []bool
		Map  map[string]bool
	}
	list, table := listOf(boolShape), mapOf(stringShape, boolShape)
	earlier := structOf("", field("List", list), field("Map", table))
	shape := structOf("", field("List", pointerTo(list)), field("Map", pointerTo(table)))

	for format := range libraries {
		want := fields{List: []bool{}, Map: map[string]bool{}}
		if format == Gob {
			want.List = nil
		}
		expectDecoded(t, format, encode(t, encodedAs(format, shape), []any{[]any{}, []any{}}), want)
		expectDecoded(t, format, encode(t, encodedAs(format, shape), []any{nil, nil}), fields{})

		saved := encode(t, encodedAs(format, earlier), []any{[]any{true}, []any{}})
		if f, _ := applyMethod(t, encodedAs(format, shape)).Decode(applyMessage(string(saved))); f == nil {
			t.Errorf("%s: %q is no longer a command", format, saved)
		}
	}
}

func TestAStreamHasSeveralValues(t *testing.T) {
	for format := range libraries {
		command := encodedAs(format, intOf(8), intOf(8), pointShape)
		data := encode(t, command, int64(1), int64(2), []any{int64(3), int64(4)})
		expectDecoded(t, format, data, int8(1), int8(2), point{3, 4})
	}
}

// A generator knows only lists, so it chooses any length for an array.
func TestArraysArePaddedOrCut(t *testing.T) {
	for format := range libraries {
		array := &Shape{Kind: List, Len: 2, Elem: intOf(8)}
		f := applyMethod(t, encodedAs(format, array, array, &Shape{Kind: Bytes, Len: 2})).Forms[0]
		values := []any{[]any{int64(1)}, []any{int64(1), int64(2), int64(3)}, "a"}

		data := blobIn(t, f.Encode(f.free.encode([]any{[]any{values}})))
		expectDecoded(t, format, data, [2]int8{1, 0}, [2]int8{1, 2}, [2]byte{'a', 0})
	}
}

func TestJSONOptions(t *testing.T) {
	type options struct {
		ID   int64           `json:"id,string"`
		Body json.RawMessage `json:"body"`
	}
	body := with(encodedAs(JSON, pointShape), func(s *Shape) { s.Carrier = RawJSON })
	shape := structOf("", Field{Name: "ID", Wire: "id", Quoted: true, Shape: intOf(64)},
		Field{Name: "Body", Wire: "body", Shape: body})

	data := encode(t, encodedAs(JSON, shape), []any{int64(7), []any{[]any{int64(1), int64(2)}}})
	expectDecoded(t, JSON, data, options{ID: 7, Body: json.RawMessage(`{"X":1,"Y":2}`)})
}

func TestJSONHasZeroForNaNAndInfinity(t *testing.T) {
	f := applyMethod(t, encodedAs(JSON, floatOf(64), floatOf(32))).Forms[0]
	typed := f.free.encode([]any{[]any{[]any{math.NaN(), math.Inf(-1)}}})
	expectDecoded(t, JSON, blobIn(t, f.Encode(typed)), 0.0, float32(0))
}

func TestGobInterfacesHaveRegisteredNames(t *testing.T) {
	gob.RegisterName("example.com/kv.Point", point{})
	type envelope struct{ Body any }
	body := &Shape{Kind: Choice, Fields: []Field{
		{Name: "Point", Wire: "example.com/kv.Point", Shape: pointShape}, field("string", stringShape)}}
	command := encodedAs(Gob, structOf("", field("Body", body)))

	expectDecoded(t, Gob, encode(t, command, []any{choice{0, []any{int64(1), int64(2)}}}), envelope{point{1, 2}})
	expectDecoded(t, Gob, encode(t, command, []any{choice{1, "a"}}), envelope{"a"})
}

func TestMessagePackOptions(t *testing.T) {
	type options struct {
		Zero   *time.Time
		Binary []byte
		Body   point
	}
	body := with(encodedAs(MessagePack, pointShape), func(s *Shape) { s.Carrier = RawMessagePack })
	shape := structOf("", field("Zero", pointerTo(timeShape)), field("Binary", &Shape{Kind: Time, Binary: true}),
		field("Body", body))
	marshaled, err := someTime.MarshalBinary()
	if err != nil {
		t.Fatal(err)
	}

	data := encode(t, encodedAs(MessagePack, shape), []any{time.Time{}, someTime, []any{[]any{int64(1), int64(2)}}})
	expectDecoded(t, MessagePack, data, options{Zero: &time.Time{}, Binary: marshaled, Body: point{1, 2}})
}

func TestMessagePackKeepsTheFirstOfEqualKeys(t *testing.T) {
	f := applyMethod(t, encodedAs(MessagePack, mapOf(stringShape, boolShape))).Forms[0]
	entries := []any{[]any{"a", true}, []any{"a", false}}

	data := blobIn(t, f.Encode(f.free.encode([]any{[]any{[]any{entries}}})))
	expectDecoded(t, MessagePack, data, map[string]bool{"a": true})
}

// Stored sequences are decoded in other processes, so the bytes must not depend on the types that one has met before,
// as those of encoding/gob do, nor on the order of a Go map.
func TestBytesAreTheSameInEveryProcess(t *testing.T) {
	put := structOf("Put", tagged("Key", "bytes", 1, stringShape), tagged("N", "varint", 2, intOf(64)))
	put.Fields[0].Wire, put.Fields[1].Wire = "Key", "N"

	for format, want := range map[Format]string{
		JSON:        `{"Key":"a","N":3}`,
		MessagePack: "\x82\xa3Key\xa1a\xa1N\x03",
		Protobuf:    "\x0a\x01a\x10\x03",
		// The definition of type 65, and then its value.
		Gob: "\x1a\xff\x81\x03\x01\x02\xff\x82\x00\x01\x02\x01\x03Key\x01\x0c\x00\x01\x01N\x01\x04\x00\x00\x00" +
			"\x08\xff\x82\x01\x01a\x01\x06\x00",
	} {
		if got := encode(t, encodedAs(format, put), []any{"a", int64(3)}); string(got) != want {
			t.Errorf("%s: got %q, want %q", format, got, want)
		}
	}
}

func TestPrefixAndVerbatimBytes(t *testing.T) {
	for _, c := range []struct {
		command *Shape
		values  []any
		want    string
	}{
		{command: encodedAs(Verbatim), want: "\x01\x02"},
		{command: encodedAs(Verbatim, stringShape), values: []any{"key"}, want: "\x01\x02key"},
		{command: encodedAs(JSON, stringShape), values: []any{"key"}, want: "\x01\x02\"key\""},
	} {
		c.command.Prefix = []byte{1, 2}
		if got := encode(t, c.command, c.values...); string(got) != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestInlineMapAddsMembersButNoField(t *testing.T) {
	object := structOf("", field("n", pointerTo(intOf(8))), Field{Inline: true, Shape: mapOf(stringShape, stringShape)})
	data := encodeJSON([]Field{{Shape: object}}, []any{[]any{nil, []any{[]any{"N", "x"}, []any{"a", "b"}}}})
	expectDecoded(t, JSON, data, map[string]any{"a": "b"})

	entries := NewEntries(applyMethod(t, encodedAs(JSON, object)))
	if _, text := entries.Read([]byte(`{"a": "b", "n": 1}`)); text != `{n: 1, "a": "b"}` {
		t.Errorf("got %s", text)
	}
}

func TestEitherPrefersTheCaseThatFits(t *testing.T) {
	raw := func(s *Shape) Field {
		return Field{Shape: &Shape{Kind: Encoded, Format: JSON, Carrier: RawJSON, Fields: []Field{{Shape: s}}}}
	}
	either := &Shape{Kind: Either, Fields: []Field{raw(floatOf(64)), raw(stringShape)}}
	entries := NewEntries(applyMethod(t, encodedAs(JSON, structOf("", field("V", either)))))
	if _, text := entries.Read([]byte(`{"V": "a"}`)); text != `{V: "a"}` {
		t.Errorf("got %s", text)
	}
}
