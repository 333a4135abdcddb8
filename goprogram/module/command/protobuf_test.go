package command

import (
	"math"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// protoFile declares the message of protoShape for the library.
const protoFile = `name: "all.proto" syntax: "proto3"
message_type {
	name: "All"
	field { name: "bool"     number: 1   type: TYPE_BOOL }
	field { name: "int32"    number: 2   type: TYPE_INT32 }
	field { name: "uint64"   number: 3   type: TYPE_UINT64 }
	field { name: "sint32"   number: 4   type: TYPE_SINT32 }
	field { name: "sint64"   number: 5   type: TYPE_SINT64 }
	field { name: "sfixed32" number: 6   type: TYPE_SFIXED32 }
	field { name: "fixed64"  number: 7   type: TYPE_FIXED64 }
	field { name: "float"    number: 8   type: TYPE_FLOAT }
	field { name: "double"   number: 9   type: TYPE_DOUBLE }
	field { name: "string"   number: 10  type: TYPE_STRING }
	field { name: "bytes"    number: 300 type: TYPE_BYTES }
	field { name: "inner"    number: 11  type_name: "All" }
	field { name: "list"     number: 12  type: TYPE_INT64 label: LABEL_REPEATED }
	field { name: "map"      number: 13  type_name: "MapEntry" label: LABEL_REPEATED }
	field { name: "put"      number: 14  type: TYPE_STRING oneof_index: 0 }
	field { name: "delete"   number: 15  type: TYPE_BOOL oneof_index: 0 }
	field { name: "optional" number: 16  type: TYPE_INT32 oneof_index: 1 proto3_optional: true }
	oneof_decl { name: "op" }
	oneof_decl { name: "_optional" }
	nested_type {
		name: "MapEntry" options { map_entry: true }
		field { name: "key"   number: 1 type: TYPE_STRING }
		field { name: "value" number: 2 type: TYPE_INT64 }
	}
}`

var protoShape = structOf("All",
	tagged("bool", "varint", 1, boolShape),
	tagged("int32", "varint", 2, intOf(32)),
	tagged("uint64", "varint", 3, uintOf(64)),
	tagged("sint32", "zigzag32", 4, intOf(32)),
	tagged("sint64", "zigzag64", 5, intOf(64)),
	tagged("sfixed32", "fixed32", 6, intOf(32)),
	tagged("fixed64", "fixed64", 7, uintOf(64)),
	tagged("float", "fixed32", 8, floatOf(32)),
	tagged("double", "fixed64", 9, floatOf(64)),
	tagged("string", "bytes", 10, stringShape),
	tagged("bytes", "bytes", 300, bytesShape),
	tagged("inner", "bytes", 11, pointerTo(structOf("All", tagged("bool", "varint", 1, boolShape)))),
	tagged("list", "varint", 12, listOf(intOf(64))),
	tagged("map", "bytes", 13, &Shape{Kind: Map,
		Elem: structOf("", tagged("key", "bytes", 1, stringShape), tagged("value", "varint", 2, intOf(64)))}),
	field("op", &Shape{Kind: Choice,
		Fields: []Field{tagged("put", "bytes", 14, stringShape), tagged("delete", "varint", 15, boolShape)}}),
	tagged("optional", "varint", 16, pointerTo(intOf(32))),
)

func protoDescriptor(t *testing.T) protoreflect.MessageDescriptor {
	t.Helper()
	var declared descriptorpb.FileDescriptorProto
	if err := prototext.Unmarshal([]byte(protoFile), &declared); err != nil {
		t.Fatal(err)
	}
	file, err := protodesc.NewFile(&declared, nil)
	if err != nil {
		t.Fatal(err)
	}
	return file.Messages().Get(0)
}

func TestTheLibraryDecodesEachProtobufField(t *testing.T) {
	descriptor := protoDescriptor(t)
	for _, c := range []struct {
		field string
		value any
		want  string
	}{
		{"bool", true, `bool: true`},
		{"bool", false, ``},
		{"int32", int64(math.MinInt32), `int32: -2147483648`},
		{"uint64", uint64(math.MaxUint64), `uint64: 18446744073709551615`},
		{"sint32", int64(math.MinInt32), `sint32: -2147483648`},
		{"sint64", int64(-3), `sint64: -3`},
		{"sfixed32", int64(-3), `sfixed32: -3`},
		{"fixed64", uint64(1 << 40), `fixed64: 1099511627776`},
		{"float", 1.5, `float: 1.5`},
		{"double", -0.1, `double: -0.1`},
		{"string", "é", `string: "é"`},
		{"bytes", "\x00\xff", `bytes: "\x00\xff"`},
		{"inner", []any{true}, `inner { bool: true }`},
		{"list", []any{int64(0), int64(-1)}, `list: [0, -1]`},
		{"map", []any{[]any{"a", int64(1)}, []any{"", int64(0)}}, `map { key: "a" value: 1 } map {}`},

		// These differ from an absent field even if they are zero.
		{"inner", []any{false}, `inner {}`},
		{"op", choice{0, ""}, `put: ""`},
		{"op", choice{1, false}, `delete: false`},
		{"optional", int64(0), `optional: 0`},
	} {
		i := slices.IndexFunc(protoShape.Fields, func(f Field) bool { return f.Name == c.field })
		data := encode(t, encodedAs(Protobuf, structOf("All", protoShape.Fields[i])), []any{c.value})

		got, want := dynamicpb.NewMessage(descriptor), dynamicpb.NewMessage(descriptor)
		if err := prototext.Unmarshal([]byte(c.want), want); err != nil {
			t.Fatal(err)
		}
		if err := proto.Unmarshal(data, got); err != nil || !proto.Equal(got, want) {
			t.Errorf("%q is decoded as {%v} with the error %v, want {%s}", data, got, err, c.want)
		}
	}
}
