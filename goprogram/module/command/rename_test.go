package command

import (
	"encoding/base64"
	"slices"
	"testing"
)

func TestRenamings(t *testing.T) {
	put := structOf("put", field("Do", fixedTo("put")), field("Value", stringShape), field("Key", stringShape),
		field("Count", intOf(64)), field("Small", intOf(8)))
	inJSON := []*Form{formOf(encodedAs(JSON, put))}
	inPayload := func(text string) string {
		return `{"type":2,"data":"` + base64.StdEncoding.EncodeToString([]byte(text)) + `"}`
	}
	message := structOf("put", Field{Name: "Key", Shape: stringShape, Number: 1, Encoding: "bytes"})
	inProtobuf := []*Form{formOf(encodedAs(Protobuf, message))}

	for _, c := range []struct {
		name  string
		forms []*Form
		data  string
		want  []string
	}{
		{name: "a form", forms: inJSON, data: `{"Key":"a","Do":"put","Value":"b"}`, want: []string{
			`{"Do":"put","Value":"b0007","Key":"a0007","Count":0,"Small":0}`,
			`{"Do":"put","Value":"b","Key":"a0007","Count":0,"Small":0}`,
			`{"Do":"put","Value":"b0007","Key":"a","Count":0,"Small":0}`,
			`{"Do":"put","Value":"b","Key":"a","Count":8,"Small":0}`}},
		{name: "a field that the form lacks", forms: inJSON, data: `{"Do":"put","Key":"a","Force":true}`,
			want: []string{`{"Do":"put","Key":"a0007","Force":true}`}},
		{name: "JSON after a byte", data: "\x01" + `{"op": "set", "at": "2024-01-01T00:00:00Z", "x": 1.5, "id": 3}`,
			want: []string{"\x01" + `{"op": "set", "at": "2024-01-01T00:00:00Z", "x": 1.5, "id": 11}`}},
		{name: "a payload", data: inPayload(`{"k":"YQ=="}`), want: []string{inPayload(`{"k":"0007YQ=="}`)}},
		{name: "a UUID", data: `["00000000-0000-4000-8000-00000000abcd"]`,
			want: []string{`["00000000-0000-4000-8000-000000000007"]`}},
		{name: "protobuf", forms: inProtobuf, data: "\n\x01a", want: []string{"\n\x05a0007"}},
		{name: "protobuf with an unknown field", forms: inProtobuf, data: "\n\x05alpha\x10\x01",
			want: []string{"\n\x05a0007\x10\x01"}},
		{name: "words", data: "set a=1", want: []string{"set a0007=10007", "set a0007=1", "set a=10007"}},
		{name: "only a kind", data: `{"op":"clear"}`},
		{name: "an unknown format", data: "\x01\x02"},
	} {
		var got []string
		for _, rename := range NewEntries(&Method{Forms: c.forms}).Renamings([]byte(c.data)) {
			got = append(got, string(rename(7)))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
