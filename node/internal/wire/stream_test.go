package wire

import (
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

// FuzzLines: the lines do not depend on how the bytes arrive, and no line ends the node.
func FuzzLines(f *testing.F) {
	f.Add(`{"canister":"counter","method":"add","text":"x"}` + "\r\n \r" + `{"arg":"=","query":true}` + "\nnull\n[")
	f.Fuzz(func(t *testing.T, body string) {
		whole, slow := ScanLines(strings.NewReader(body), MaxLineBytes),
			ScanLines(iotest.OneByteReader(strings.NewReader(body)), MaxLineBytes)
		for whole.Scan() {
			if !slow.Scan() || slow.Text() != whole.Text() {
				t.Fatalf("%q and %q", whole.Text(), slow.Text())
			}
			if line := new(MessageLine); line.Decode(whole.Bytes()) == nil {
				_, _, _ = line.Message(time.Second, 100)
			}
		}
		if slow.Scan() {
			t.Fatalf("one more line: %q", slow.Text())
		}
	})
}
