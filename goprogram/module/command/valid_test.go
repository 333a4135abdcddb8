package command

import "testing"

// Each rule has a shape that keeps it, and a similar one that breaks it.
func TestLoadRefusesInvalidShapes(t *testing.T) {
	inJSON := func(s *Shape) *Shape { return encodedAs(JSON, s) }
	inProtobuf := func(f Field) *Shape { return encodedAs(Protobuf, structOf("", f)) }
	choiceOf := func(cases ...Field) *Shape { return &Shape{Kind: Choice, Fields: cases} }
	eitherOf := func(a, b *Shape) *Shape { return &Shape{Kind: Either, Fields: []Field{{Shape: a}, {Shape: b}}} }
	carriedBy := func(k Kind, f Format) *Shape {
		return with(encodedAs(f, boolShape), func(s *Shape) { s.Carrier = k })
	}
	flagged := func(flags ...byte) *Shape {
		return with(inJSON(boolShape), func(s *Shape) { s.Prefix, s.Flags = []byte{1}, flags })
	}
	one, number := []Constant{{Value: "1"}}, tagged("N", "varint", 1, intOf(64))

	for _, c := range []struct {
		rule           string
		valid, invalid *Shape
	}{
		{"a field has a shape", inJSON(boolShape), inJSON(nil)},
		{"a kind is known", inJSON(boolShape), inJSON(&Shape{Kind: "complex"})},
		{"a format is known", inJSON(boolShape), encodedAs("xml", boolShape)},
		{"an integer has a width of Go", inJSON(intOf(16)), inJSON(intOf(24))},
		{"a float has a width of Go", inJSON(floatOf(32)), inJSON(floatOf(16))},
		{"an array is short", inJSON(&Shape{Kind: Bytes, Len: MaxArray}),
			inJSON(&Shape{Kind: Bytes, Len: MaxArray + 1})},
		{"a length is not negative", inJSON(bytesShape), inJSON(&Shape{Kind: Bytes, Len: -1})},
		{"only arrays have a length", inJSON(&Shape{Kind: Bytes, Len: 1}), inJSON(&Shape{Kind: String, Len: 1})},
		{"a list has an element", inJSON(listOf(boolShape)), inJSON(listOf(nil))},
		{"an element is valid", inJSON(listOf(intOf(8))), inJSON(listOf(intOf(7)))},
		{"a scalar has no element", inJSON(boolShape), inJSON(&Shape{Kind: Bool, Elem: boolShape})},
		{"a scalar has no fields", inJSON(boolShape), inJSON(&Shape{Kind: Bool, Fields: []Field{number}})},
		{"only integers and strings are fixed", inJSON(fixedTo("1")), inJSON(&Shape{Kind: Bool, Fixed: &one[0]})},
		{"only integers and strings have constants", inJSON(&Shape{Kind: Int, Bits: 8, Constants: one}),
			inJSON(&Shape{Kind: Float, Bits: 32, Constants: one})},
		{"only pointers are required", inJSON(&Shape{Kind: Pointer, Elem: boolShape, Required: true}),
			inJSON(&Shape{Kind: List, Elem: boolShape, Required: true})},
		{"a pointer points to no pointer", inJSON(pointerTo(boolShape)), inJSON(pointerTo(pointerTo(boolShape)))},
		{"plain bytes are no list", inJSON(listOf(&Shape{Kind: Uint, Bits: 8, Constants: one})),
			inJSON(listOf(uintOf(8)))},
		{"a map has pairs", inJSON(mapOf(stringShape, boolShape)),
			inJSON(&Shape{Kind: Map, Elem: structOf("", number)})},
		{"a declared part is outside of encodings", &Shape{Kind: Declared}, inJSON(&Shape{Kind: Declared})},

		{"JSON has no choice", encodedAs(Gob, choiceOf(number)), inJSON(choiceOf(number))},
		{"a choice has a case", encodedAs(Gob, choiceOf(number)), encodedAs(Gob, choiceOf())},
		{"an Either has a case", inJSON(eitherOf(boolShape, boolShape)), inJSON(&Shape{Kind: Either})},
		{"the cases of an Either have one type", inJSON(eitherOf(listOf(fixedTo("a")), listOf(stringShape))),
			inJSON(eitherOf(listOf(intOf(8)), listOf(intOf(16))))},
		{"the cases of an Either have one length", inJSON(eitherOf(bytesShape, bytesShape)),
			inJSON(eitherOf(&Shape{Kind: Bytes, Len: 1}, &Shape{Kind: Bytes, Len: 2}))},
		{"the cases of an Either have the same fields", inJSON(eitherOf(pointShape, pointShape)),
			inJSON(eitherOf(structOf("", field("A", boolShape)), structOf("", field("B", boolShape))))},

		{"a carrier holds bytes", inJSON(carriedBy(String, JSON)), inJSON(carriedBy(Bool, JSON))},
		{"raw JSON is within JSON", inJSON(carriedBy(RawJSON, JSON)), encodedAs(Gob, carriedBy(RawJSON, JSON))},
		{"raw MessagePack is within MessagePack", encodedAs(MessagePack, carriedBy(RawMessagePack, MessagePack)),
			inJSON(carriedBy(RawMessagePack, MessagePack))},
		{"flags are within the prefix", flagged(0x80), flagged(0x80, 0x80)},
		{"verbatim bytes are a string", encodedAs(Verbatim, stringShape), encodedAs(Verbatim, boolShape)},
		{"verbatim bytes are one value", encodedAs(Verbatim), encodedAs(Verbatim, stringShape, stringShape)},

		{"protobuf is a struct", inProtobuf(number), encodedAs(Protobuf, stringShape)},
		{"protobuf is one message", inProtobuf(number), encodedAs(Protobuf, structOf(""), structOf(""))},
		{"protobuf has no time", inJSON(timeShape), inProtobuf(tagged("T", "bytes", 1, timeShape))},
		{"a tag has a number", inProtobuf(number), inProtobuf(tagged("N", "varint", 0, intOf(64)))},
		{"a tag has a known encoding", inProtobuf(number), inProtobuf(tagged("N", "group", 1, intOf(64)))},
		{"a tag fits its field", inProtobuf(number), inProtobuf(tagged("N", "bytes", 1, intOf(64)))},
		{"a oneof has no number", inProtobuf(field("Op", choiceOf(number))),
			inProtobuf(tagged("Op", "bytes", 1, choiceOf(number)))},
		{"the cases of a oneof have tags", inProtobuf(field("Op", choiceOf(number))),
			inProtobuf(field("Op", choiceOf(field("N", intOf(64)))))},
	} {
		if load(t, "blob", formOf(c.valid)) == nil {
			t.Errorf("%s: the valid shape is refused", c.rule)
		}
		if load(t, "blob", formOf(c.invalid)) != nil {
			t.Errorf("%s: the invalid shape is accepted", c.rule)
		}
	}
}

// The user may have replaced the interface from which the forms were derived.
func TestFormsMustFitTheInterface(t *testing.T) {
	command := encodedAs(JSON, boolShape)
	request := structOf("", field("data", command), field("id", &Shape{Kind: Declared}))

	for _, c := range []struct {
		param  *Shape
		fits   string
		unfits []string
	}{
		{command, "blob", []string{"", "text", "vec nat16", "blob, blob"}},
		{with(command, func(s *Shape) { s.Carrier = String }), "text", []string{"blob"}},
		{intOf(32), "int32", []string{"int64", "nat32"}},
		{pointerTo(command), "opt blob", []string{"vec blob", "opt text"}},
		{listOf(command), "vec blob", []string{"opt blob", "vec text"}},
		{&Shape{Kind: Either, Fields: []Field{{Shape: command}, {Shape: command}}}, "blob", []string{"text"}},
		{request, "record { data : blob; id : nat }", []string{"record { data : blob }",
			"record { data : blob; key : nat }", "record { data : text; id : nat }",
			"variant { data : blob; id : nat }"}},
	} {
		if load(t, c.fits, formOf(c.param)) == nil {
			t.Errorf("(%s) is refused", c.fits)
		}
		for _, unfit := range c.unfits {
			if load(t, unfit, formOf(c.param)) != nil {
				t.Errorf("the form for (%s) is accepted for (%s)", c.fits, unfit)
			}
		}
	}
}

func TestLoadIgnoresBadSections(t *testing.T) {
	d := parseService(t, "")
	const valid = `{"apply": {"forms": [{"params": {"kind": "struct"}}]}}`
	if len(Load([]byte(valid), d)) != 1 || Load([]byte(valid), nil) != nil {
		t.Error("a valid section must be loaded, and only with an interface")
	}

	for _, section := range []string{
		``, `[]`, valid[:len(valid)-1],
		`{"apply": null}`,
		`{"apply": {"forms": [null]}}`,
		`{"apply": {"forms": [{}]}}`,
		`{"apply": {"forms": [{"params": {"kind": "bool"}}]}}`,
		`{"renamed": {"forms": [{"params": {"kind": "struct"}}]}}`,
	} {
		if all := Load([]byte(section), d); len(all) != 0 {
			t.Errorf("%s is loaded as %s", section, all.Encode())
		}
	}
}
