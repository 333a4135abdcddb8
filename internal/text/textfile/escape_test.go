package textfile

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"
)

const controls = "a\x1b[2J\r\a\x7f\u009b\u202e\tä€𝄞\ufffd\n"

func TestWriterEscapesInAnyPieces(t *testing.T) {
	const want = `a\x1b[2J\x0d\x07\u007f\u009b\u202e` + "\tä€𝄞\ufffd\n" + `\x9b` + "\xe4\n"
	for size := 1; size < 40; size++ {
		var got bytes.Buffer
		w := &Writer{Raw: &got}
		for piece := range slices.Chunk([]byte(controls+"\x9b\xe4\n"), size) {
			if n, err := w.Write(piece); n != len(piece) || err != nil {
				t.Fatal(n, err)
			}
		}
		if got.String() != want {
			t.Errorf("in pieces of %d: got %q, want %q", size, &got, want)
		}
	}
}

func TestWriterKeepsJSON(t *testing.T) {
	var out bytes.Buffer
	if err := json.NewEncoder(&Writer{Raw: &out}).Encode(controls); err != nil {
		t.Fatal(err)
	}
	var got string
	if err := json.Unmarshal(out.Bytes(), &got); err != nil || got != controls {
		t.Errorf("got %q, %v", got, err)
	}
}
