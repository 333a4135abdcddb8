package command

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// operation returns the shape of a command with a fixed kind and a key.
func operation(op string) *Shape {
	return structOf("Command", Field{Name: "Op", Wire: "Op", Number: 1, Encoding: "bytes", Shape: fixedTo(op)},
		Field{Name: "Key", Wire: "Key", Number: 2, Encoding: "bytes", Shape: stringShape})
}

// The typed argument has only what a generator may choose, under the names that replies use.
func TestTypedArgumentBecomesACommand(t *testing.T) {
	level := &Shape{Kind: Uint, Bits: 8, Constants: []Constant{{Name: "Low", Value: "1"}, {Name: "High", Value: "2"}}}
	required := &Shape{Kind: Pointer, Required: true, Elem: pointShape}
	batch := listOf(&Shape{Kind: Either,
		Fields: []Field{field("Put", operation("put")), field("Get", operation("get"))}})

	for _, c := range []struct {
		name              string
		shape             *Shape
		typed, data, text string
	}{
		{name: "fixed field", shape: operation("put"),
			typed: `record { key = "a" }`, data: `{"Op":"put","Key":"a"}`, text: `Command{Op: "put", Key: "a"}`},
		{name: "usual value", shape: structOf("", field("LogLevel", level)),
			typed: `variant { is_1 }`, data: `{"LogLevel":2}`, text: `{LogLevel: High}`},
		{name: "unusual value", shape: structOf("", field("LogLevel", level)),
			typed: `variant { other = 9 }`, data: `{"LogLevel":9}`, text: `{LogLevel: 9}`},
		{name: "required pointer", shape: structOf("", field("At", required), field("UserID", stringShape)),
			typed: `record { at = record { x = 1; y = 0 }; user_id = "u" }`,
			data:  `{"At":{"X":1,"Y":0},"UserID":"u"}`, text: `{At: point{X: 1}, UserID: "u"}`},
		{name: "names that collide in Candid", shape: structOf("", field("ID", boolShape), field("Id", boolShape)),
			typed: `record { id = false; id_1 = true }`, data: `{"ID":false,"Id":true}`, text: `{Id: true}`},
		{name: "batch", shape: batch,
			typed: `record { value = vec { variant { get = record { key = "a" } } } }`,
			data:  `[{"Op":"get","Key":"a"}]`, text: `[Command{Op: "get", Key: "a"}]`},
		{name: "encoding within an encoding", shape: structOf("", field("Payload", encodedAs(JSON, operation("put")))),
			typed: `record { key = "" }`, data: `{"Payload":"eyJPcCI6InB1dCIsIktleSI6IiJ9"}`,
			text: `{Payload: Command{Op: "put"}}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := applyMethod(t, encodedAs(JSON, c.shape))
			typed := typedArgument(t, m.Forms[0], "("+c.typed+")")
			message := m.Forms[0].Encode(typed)

			if got := blobIn(t, message); string(got) != c.data {
				t.Errorf("got %s, want %s", got, c.data)
			}
			if _, back := m.Decode(message); !bytes.Equal(back, typed) {
				t.Errorf("Decode returns %q, want %q", back, typed)
			}
			if got := m.Text(message); got != "("+c.text+")" {
				t.Errorf("Text returns %s, want (%s)", got, c.text)
			}
		})
	}
}

func TestOtherArgumentsKeepTheirCandidValues(t *testing.T) {
	const params = "record { index : nat64; data : text }, opt vec text"
	inText := with(encodedAs(JSON, boolShape), func(s *Shape) { s.Carrier = String })
	entry := structOf("Entry", field("index", &Shape{Kind: Declared}), field("data", inText))
	m := load(t, params, formOf(entry, &Shape{Kind: Declared}))
	f := m.Forms[0]

	typed := typedArgument(t, f,
		`(record { value = record { index = 7; data = record { value = true } }; value_1 = opt vec { "a" } })`)
	want, err := candid.Encode(`(record { index = 7; data = "true" }, opt vec { "a" })`,
		parseService(t, params).Methods["apply"].Args)
	if err != nil {
		t.Fatal(err)
	}

	if got := f.Encode(typed); !bytes.Equal(got, want) {
		t.Errorf("Encode returns %q, want %q", got, want)
	}
	if _, back := m.Decode(want); !bytes.Equal(back, typed) {
		t.Errorf("Decode returns %q, want %q", back, typed)
	}
	if got, want := m.Text(want), `(Entry{index: 7, data: true}, ["a"])`; got != want {
		t.Errorf("Text returns %s, want %s", got, want)
	}
}

func TestEncodeRefusesOtherTypes(t *testing.T) {
	f := applyMethod(t, encodedAs(JSON, operation("put"))).Forms[0]
	typed := typedArgument(t, f, `(record { key = "a" })`)

	for _, invalid := range [][]byte{nil, applyMessage("a"), typed[:len(typed)-1], append(slices.Clone(typed), 0)} {
		if message := f.Encode(invalid); message != nil {
			t.Errorf("Encode(%q) = %q", invalid, message)
		}
	}
}

// Decode, Recognize and Nearest each accept more than the one before.
func TestReadersOfAnotherEncodersCommands(t *testing.T) {
	msgpack := func(v any) string {
		var data []byte
		codec.NewEncoderBytes(&data, &codec.MsgpackHandle{}).MustEncode(v)
		return string(data)
	}
	type command struct{ Op, Key, Unread string }

	for _, c := range []struct {
		name   string
		format Format
		data   string
		// first is the strictest reader that finds a get of the key "a", or "".
		first string
	}{
		{"own JSON", JSON, "\x01" + `{"Op":"get","Key":"a"}`, "Decode"},
		{"other order", JSON, "\x01" + `{"Key":"a","Op":"get"}`, "Nearest"},
		{"further field", JSON, "\x01" + `{"Op":"get","Unread":1,"Key":"a"}` + "\n", "Nearest"},
		{"unknown kind", JSON, "\x01" + `{"Op":"swap","Key":"a"}`, ""},
		{"other prefix", JSON, "\x02" + `{"Op":"get","Key":"a"}`, ""},
		{"further value", JSON, "\x01" + `{"Op":"get","Key":"a"} 1`, ""},
		{"invalid UTF-8", JSON, "\x01" + `{"Op":"get","Key":"a","Unread":"` + "\xff\"}", ""},

		{"own protobuf", Protobuf, "\x01\x0a\x03get\x12\x01a", "Decode"},
		{"further field", Protobuf, "\x01\x0a\x03get\x18\x01\x12\x01a", "Nearest"},

		{"own MessagePack", MessagePack, "\x01\x82\xa2Op\xa3get\xa3Key\xa1a", "Decode"},
		{"flag in the prefix", MessagePack, "\x81\x82\xa2Op\xa3get\xa3Key\xa1a", "Recognize"},
		{"further field", MessagePack, "\x01" + msgpack(command{"get", "a", "b"}), "Recognize"},
		{"struct as an array", MessagePack, "\x01" + msgpack([]string{"get", "a"}), "Recognize"},
		{"wrong type", MessagePack, "\x01" + msgpack([]any{"get", true}), ""},
		{"further value", MessagePack, "\x01" + msgpack([]string{"get", "a"}) + "\x01", ""},
	} {
		t.Run(string(c.format)+"/"+c.name, func(t *testing.T) {
			prefix := func(s *Shape) { s.Prefix, s.Flags = []byte{1}, []byte{0x80} }
			m := applyMethod(t, with(encodedAs(c.format, operation("put")), prefix),
				with(encodedAs(c.format, operation("get")), prefix))
			get, message := m.Forms[1], applyMessage(c.data)

			var wantForm *Form
			var wantTyped []byte
			for i, read := range []func([]byte) (*Form, []byte){m.Decode, m.Recognize, m.Nearest} {
				name := []string{"Decode", "Recognize", "Nearest"}[i]
				if name == c.first {
					wantForm, wantTyped = get, typedArgument(t, get, `(record { key = "a" })`)
				}
				if f, typed := read(message); f != wantForm || !bytes.Equal(typed, wantTyped) {
					t.Errorf("%s returns %q, want %q", name, typed, wantTyped)
				}
			}

			if got := m.IsNoCommand(message); got != (c.first == "") {
				t.Errorf("IsNoCommand returns %t", got)
			}
		})
	}
}

func TestTheFormForUnknownKindsHidesNoCommand(t *testing.T) {
	other := formOf(encodedAs(JSON, structOf("Command", field("Op", stringShape))))
	other.Other = true
	m := load(t, "blob", formOf(encodedAs(JSON, operation("put"))), other)

	for data, want := range map[string]*Form{
		`{"Op":"put"}`:            m.Forms[0],
		`{"Op":"swap"}`:           m.Forms[1],
		`{"Op":"swap","Key":"a"}`: nil, // the form would drop the key
	} {
		if got, _ := m.Nearest(applyMessage(data)); got != want {
			t.Errorf("%s has form %d, want %d", data, slices.Index(m.Forms, got), slices.Index(m.Forms, want))
		}
		if got := m.IsNoCommand(applyMessage(data)); got != (want != m.Forms[0]) {
			t.Errorf("IsNoCommand(%s) = %t", data, got)
		}
	}
}

func TestDamagedCommandsKeepThePrefixAndTheOtherArguments(t *testing.T) {
	command := with(encodedAs(JSON, operation("put")), func(s *Shape) { s.Prefix = []byte("v1") })
	const params = "record { a : nat16; b : float64; c : text }, blob"
	m := load(t, params, formOf(&Shape{Kind: Declared}, command))

	var want [][]byte
	for _, data := range []string{`v1`, `v1{"Op":"pu`, `v1{"Op":"put","Key":""`, `v1{"Op":"put","Key":""}` + "\x01"} {
		message, err := candid.Encode(`(record { a = 0; b = 0.0; c = "" }, blob `+candid.Quote([]byte(data))+`)`,
			parseService(t, params).Methods["apply"].Args)
		if err != nil {
			t.Fatal(err)
		}
		want = append(want, message)
	}

	if got := m.Forms[0].Damaged(); !slices.EqualFunc(got, want, bytes.Equal) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAMethodWithoutCommandsIsNil(t *testing.T) {
	var m *Method
	if f, _ := m.Decode(applyMessage("{}")); f != nil || m.Text(applyMessage("{}")) != "" || m.Advice("apply") != "" {
		t.Error("a nil method has a form, a text or advice")
	}
}

func TestAdviceIsOnlyForUnknownCommands(t *testing.T) {
	if got := new(Method).Advice("apply"); got != "" {
		t.Errorf("known commands have the advice %q", got)
	}

	got := (&Method{Unknown: "it decodes them into a map"}).Advice("apply")
	if !strings.Contains(got, "of apply was not found: it decodes them into a map.") {
		t.Errorf("the advice lacks the method or the reason: %q", got)
	}
}
