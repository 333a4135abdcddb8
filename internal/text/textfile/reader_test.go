package textfile

import (
	"strings"
	"testing"
	"testing/iotest"
)

func TestReader(t *testing.T) {
	for file, want := range map[string]string{
		"":                              "",
		"a":                             "a",
		"\ufeffä\r\n":                   "ä\r\n",
		"\xff\xfe":                      "",
		"\xff\xfea\x00\x34\xd8\x1e\xdd": "a𝄞",
		"\xfe\xff\xd8\x34\x00\n":        "\ufffd\n",
		"\xfe\xff\x00a\x00":             "a\ufffd",
	} {
		r := NewReader(iotest.OneByteReader(strings.NewReader(file)))
		if err := iotest.TestReader(r, []byte(want)); err != nil {
			t.Errorf("%q: %v", file, err)
		}
	}
}
