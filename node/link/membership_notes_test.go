package link

import (
	"strings"
	"testing"
)

// Replicas of release 0.11.0 can run with current ones. These are their handshake bytes.
func TestOlderReplicasAreUnderstood(t *testing.T) {
	old := string(appendSum([]byte("LSRP\x03\x01\x02n2\x04demo\x02n1\x02\x01" + "0123456789abcdef" + "\x09\x00\x00\x00\x00\x00\x00\x00\x01e\x02\x02n1\x02n2")))
	g, err := readHandshakeRequest(strings.NewReader(old))
	if err != nil || string(g.encode()) != old {
		t.Fatalf("%+v, %v", g, err)
	}
	own := g.Hello
	own.From = "n2"
	own.Rules++
	if reason := own.mismatch(&g.Hello); reason != "" {
		t.Error(reason)
	}
}

func TestNotesAreBounded(t *testing.T) {
	for size, fits := range map[int]bool{maxNoteBytes - 1: true, maxNoteBytes: false} {
		if _, err := readNote(strings.NewReader(strings.Repeat("x", size) + "\n")); (err == nil) != fits {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}
