package command

import (
	"bytes"
	"encoding/gob"
	"testing"
)

func TestEntriesOfOtherEncoders(t *testing.T) {
	put := structOf("put", field("Op", fixedTo("put")), field("At", pointerTo(pointShape)),
		field("Tags", mapOf(stringShape, listOf(intOf(8)))), field("Hash", &Shape{Kind: Bytes, Len: 2}))
	withPrefix := with(encodedAs(Gob, put), func(s *Shape) { s.Prefix, s.PrefixName = []byte{7}, "kindPut" })
	entries := NewEntries(&Method{Forms: []*Form{formOf(encodedAs(JSON, put)), formOf(withPrefix)}})

	type point struct{ X, Y int }
	inGob := bytes.NewBuffer([]byte{7})
	if err := gob.NewEncoder(inGob).Encode(struct {
		Unread, Op string
		At         *point
		Tags       map[string][]int8
		Hash       [2]byte
	}{"x", "put", &point{Y: 2}, map[string][]int8{"b": {1}, "a": {2, 3}}, [2]byte{'h', 'i'}}); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		data string
		form int
		want string
	}{
		{data: `{"Unread": 1, "At": {"X": 0, "Y": 2}, "Op": "put"}`, want: `put{Op: "put", At: point{Y: 2}}`},
		{data: inGob.String(), form: 1,
			want: `kindPut + put{Op: "put", At: point{Y: 2}, Tags: map["a": [2, 3], "b": [1]], Hash: "hi"}`},
		{data: inGob.String()[:20], form: -1},
		{data: `{"Op": "other"}`, form: -1},
	} {
		if form, got := entries.Read([]byte(c.data)); form != c.form || got != c.want {
			t.Errorf("%q has the form %d and the text %s, want %d and %s", c.data, form, got, c.form, c.want)
		}
	}
}

func TestEntriesQuoteBytes(t *testing.T) {
	entries := NewEntries(&Method{Forms: []*Form{formOf(encodedAs(Verbatim, stringShape))}})
	for data, want := range map[string]string{"\n\x08SELECT 1\x10": `"\n\bSELECT 1\x10"`, "\x00\x01a": `"\x00\x01a"`} {
		if _, got := entries.Read([]byte(data)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// Goroutines share the method of a module.
func TestEntryTextChangesNoForm(t *testing.T) {
	m := applyMethod(t, encodedAs(Gob, structOf("put", field("Key", stringShape))))
	before := m.Forms[0].free

	var data bytes.Buffer
	if err := gob.NewEncoder(&data).Encode(struct{ Key string }{"a"}); err != nil {
		t.Fatal(err)
	}
	if got, want := m.EntryText(applyMessage(data.Bytes())), `(put{Key: "a"})`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if m.Forms[0].free != before {
		t.Error("the form was prepared again")
	}
}
