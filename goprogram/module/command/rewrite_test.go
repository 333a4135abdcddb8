package command

import (
	"cmp"
	"testing"
)

func TestRewrite(t *testing.T) {
	move := structOf("move", Field{Name: "From", Shape: stringShape, Number: 1, Encoding: "bytes"},
		Field{Name: "To", Shape: stringShape, Number: 2, Encoding: "bytes"})
	now := map[string]string{"14": "3", "15": "none", "id-10": "id-9", "id-9": "id-8", "id-8": "id-7"}

	for data, want := range map[string]string{
		`{"op": 14, "id": 14, "n": 15, "of": ["id-10"]}`: `{"op": 14, "id": 3, "n": 15, "of": ["id-9"]}`,

		"get 14":   "get 3",
		"\x01\x02": "\x01\x02",

		// A field that the form lacks stays, unless a length changes.
		"\n\x04id-9\x12\x04id-8\x18\x01":  "\n\x04id-8\x12\x04id-7\x18\x01",
		"\n\x05id-10\x12\x04id-8\x18\x01": "\n\x04id-9\x12\x04id-7",
	} {
		entries := NewEntries(nil)
		if data[0] == '\n' {
			entries = NewEntries(&Method{Forms: []*Form{formOf(encodedAs(Protobuf, move))}})
		}
		got := entries.Rewrite([]byte(data), func(_, text string) string { return cmp.Or(now[text], text) })
		if string(got) != want {
			t.Errorf("%q became %q, want %q", data, got, want)
		}
	}
}
