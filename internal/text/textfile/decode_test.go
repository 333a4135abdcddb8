package textfile

import (
	"strings"
	"testing"
)

// TestDecode: a text decodes the same in every encoding that editors use. Unreadable input is refused with its
// position.
func TestDecode(t *testing.T) {
	for file, want := range map[string]string{
		"a\nü": "a\nü", "\ufeffa\nü": "a\nü", "a\r\nü": "a\r\nü", "": "", "\ufeff": "",
		"\xff\xfea\x00\n\x00\xfc\x00": "a\nü", "\xfe\xff\x00a\x00\n\x00\xfc": "a\nü",
		"\xff\xfe\x3d\xd8\x00\xde": "😀",
	} {
		if got, err := Decode([]byte(file)); err != nil || string(got) != want {
			t.Errorf("%q: %q, %v, want %q", file, got, err, want)
		}
	}
	for file, want := range map[string]string{
		"a\nb\xfc":       "line 2 is not UTF-8 text",
		"\ufeffa\nb\xfc": "line 2 is not UTF-8 text",
		strings.Repeat("ü\r\n", 5000) + "\xfc\n": "line 5001 is not UTF-8 text",
	} {
		if got, err := Decode([]byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %q, %v, want %s", file, got, err, want)
		}
	}
}
