package gotest

import (
	"go/types"
	"testing"
)

func TestBinaryStrings(t *testing.T) {
	text := types.Typ[types.String]
	for sent, want := range map[string]string{`"a\udcff"`: `"a\xff"`, `"\\udcff\ufffd"`: ""} {
		var l literals
		if got := l.binaryString(text, []byte(sent)); got != want || l.err != nil {
			t.Errorf("%s is written as %s (%v), want %s", sent, got, l.err, want)
		}
	}

	var l literals
	if l.binaryString(types.NewSlice(text), []byte(`["\udcff"]`)); l.err == nil {
		t.Error("a test would send another list than the client")
	}
}
