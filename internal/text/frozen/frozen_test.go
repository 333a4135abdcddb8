package frozen

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strconv"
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

func TestRunesAreClassifiedAsInUnicode15(t *testing.T) {
	if unicode.Version != "15.0.0" {
		t.Skip("needs a Go with Unicode 15.0.0")
	}
	for r := range rune(unicode.MaxRune + 1) {
		if IsPrint(r) != strconv.IsPrint(r) || isSpace(r) != unicode.IsSpace(r) {
			t.Fatalf("%U: printable %t, space %t", r, IsPrint(r), isSpace(r))
		}

		want := unicode.ToUpper(r)
		if want > unicode.MaxASCII {
			want = r
		}
		if got := ToUpperASCII(string(r)); got != string(want) {
			t.Fatalf("%U: upper case %+q, want %+q", r, got, want)
		}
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
		if theirs := fmt.Sprintf(tc.format, tc.args...); unicode.Version == "15.0.0" && theirs != tc.want {
			t.Errorf("%s: fmt has %s, want %s", tc.format, theirs, tc.want)
		}
	}
}

func TestErrorfWraps(t *testing.T) {
	if err := Errorf("%q: %w", "ä", io.EOF); !errors.Is(err, io.EOF) || err.Error() != `"ä": EOF` {
		t.Errorf("got %v", err)
	}
}
