package frozen

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"
	"unicode"
)

// The hash is that of strconv.Quote in Go 1.26.8, which built the releases up to 0.5.0.
func TestEveryRuneIsQuotedAsReleasesDid(t *testing.T) {
	const want = "43460c814caca9055af7a71b085e6205c04368606859e4e2f15c24e6cee19a0c"
	h := sha256.New()
	for r := range rune(unicode.MaxRune + 1) {
		h.Write([]byte(Quote(string(r))))
	}
	if got := fmt.Sprintf("%x", h.Sum(nil)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The hash is that of strconv.IsPrint, unicode.IsSpace and unicode.ToUpper in Go 1.26.8, which has Unicode 15.0. A rune
// whose upper case is not ASCII stands for itself.
func TestRunesAreClassifiedAsInUnicode15(t *testing.T) {
	const want = "0103fae5fca14f0e1988a19f0148b8f11114205d6fe44d52dfeae20f537e6943"
	h := sha256.New()
	for r := range rune(unicode.MaxRune + 1) {
		fmt.Fprintln(h, IsPrint(r), isSpace(r), ToUpperASCII(string(r)))
	}
	if got := fmt.Sprintf("%x", h.Sum(nil)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSprintf(t *testing.T) {
	const newer = "\U0001fae9" // printable since Unicode 16.0
	for _, tc := range []struct {
		format string
		args   []any
		want   string
	}{
		{format: "%q", args: []any{"ü😀" + newer}, want: `"ü😀\U0001fae9"`},
		{format: "%q", args: []any{`\u00fc\` + "ü\xff\ufffd\n\u00a0\""}, want: `"\\u00fc\\ü\xff�\n\u00a0\""`},
		{format: "%d%% of %s: %q%%", args: []any{5, newer, []byte(newer)}, want: "5% of " + newer + `: "\U0001fae9"%`},
		{format: "%q %q %q", args: []any{'ü', '\U0001fae9', '\''}, want: `'ü' '\U0001fae9' '\''`},
		{format: "%.2q %+q %03d", args: []any{"äöü", "ä", 7}, want: `"äö" "\u00e4" 007`},
		{format: "%q %q", args: []any{[]string{"ä", newer}, time.Microsecond}, want: `["ä" "\U0001fae9"] "1µs"`},
	} {
		if got := Sprintf(tc.format, tc.args...); got != tc.want {
			t.Errorf("%s: got %s, want %s", tc.format, got, tc.want)
		}
	}
}

func TestErrorfWraps(t *testing.T) {
	if err := Errorf("%q: %w", "ä", io.EOF); !errors.Is(err, io.EOF) || err.Error() != `"ä": EOF` {
		t.Errorf("got %v", err)
	}
}
