package command

import (
	"bytes"
	"testing"
	"time"
)

// Whatever is decoded has an encoding that is decoded to the same bytes again.
func FuzzMessagePack(f *testing.F) {
	text, small := &Shape{Kind: String}, &Shape{Kind: Int, Bits: 8}
	all := &Shape{Kind: Struct}
	for i, s := range []*Shape{
		{Kind: Pointer, Elem: &Shape{Kind: Time}}, {Kind: Time, Binary: true}, text, small, {Kind: String, Any: true},
		{Kind: Bool}, {Kind: Uint, Bits: 64}, {Kind: Float, Bits: 32}, {Kind: Bytes}, {Kind: Bytes, Len: 2},
		{Kind: RawMessagePack}, {Kind: List, Elem: small},
		{Kind: Map, Elem: &Shape{Kind: Struct, Fields: []Field{{Shape: small}, {Shape: text}}}},
	} {
		all.Fields = append(all.Fields, Field{Wire: string(rune('a' + i)), Number: i + 1, Shape: s})
	}
	fields := []Field{{Shape: all}}

	values := zeros(all.Fields)
	values[0] = time.Time{}
	f.Add(encodeMsgpack(fields, []any{values}))
	f.Add([]byte("\x83\xa1k\x91\xc0\xa1l\x92\x01\xff\xa1m\x81\x01\xa1x"))
	f.Add([]byte("\xc0"))
	f.Add([]byte("\xdd\xff\xff\xff\xff"))
	f.Add([]byte("\x81\xa1i\xc6\xff\xff\xff\xff"))
	f.Add(bytes.Repeat([]byte{0x91}, 2000))

	f.Fuzz(func(t *testing.T, data []byte) {
		values := decodeMsgpack(fields, data)
		if values == nil {
			return
		}

		encoded := encodeMsgpack(fields, values)
		if again := decodeMsgpack(fields, encoded); again == nil || !bytes.Equal(encodeMsgpack(fields, again), encoded) {
			t.Fatalf("%x is encoded as %x, which is decoded as %v", data, encoded, again)
		}
	})
}
