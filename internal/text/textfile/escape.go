package textfile

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// Escape returns text with every unprintable character written as in a Go string literal, except those in keep.
func Escape(text, keep string) string {
	var b strings.Builder
	for _, r := range text {
		if strconv.IsPrint(r) || strings.ContainsRune(keep, r) {
			b.WriteRune(r)
			continue
		}
		b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
	}
	return b.String()
}

// Writer escapes the characters that a terminal or a browser would obey: control characters other than line feed and
// tab, and those that reorder text. JSON stays valid and keeps its meaning. It is safe for concurrent use.
type Writer struct {
	// Raw receives the escaped output. Write to it directly to bypass escaping, as for colors or binary data.
	Raw io.Writer

	mu      sync.Mutex
	partial []byte // the start of a character that the next write completes
}

// Write implements io.Writer.
func (w *Writer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text, out := append(w.partial, p...), make([]byte, 0, len(p))
	for utf8.FullRune(text) {
		r, size := utf8.DecodeRune(text)
		switch {
		case r < ' ' && r != '\n' && r != '\t', r == utf8.RuneError && text[0] < 0xa0:
			// The second condition matches a raw byte from 0x80 to 0x9f, which a terminal may obey as a control code.
			out = fmt.Appendf(out, `\x%02x`, text[0])
		case r > '~' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)):
			// These may appear unescaped in a JSON string, so use an escape that is also valid JSON.
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = append(out, text[:size]...)
		}
		text = text[size:]
	}
	w.partial = append([]byte(nil), text...)
	if _, err := w.Raw.Write(out); err != nil {
		return 0, err
	}
	return len(p), nil
}
