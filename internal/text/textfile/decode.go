package textfile

import (
	"bytes"
	"fmt"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode converts a text file to UTF-8 without a byte-order mark. UTF-16 must have a mark, and its invalid characters
// become U+FFFD. Other invalid UTF-8 is an error. Line ends are unchanged, so callers must accept CRLF.
func Decode(file []byte) ([]byte, error) {
	// The validator comes second, because BOMOverride skips its fallback after the mark of UTF-8.
	text, _, err := transform.Bytes(transform.Chain(unicode.BOMOverride(transform.Nop), encoding.UTF8Validator), file)
	if err != nil {
		return nil, fmt.Errorf("line %d is not UTF-8 text: save the file as UTF-8", 1+bytes.Count(text, []byte("\n")))
	}
	return text, nil
}

// NewReader is like Decode for a stream, but leaves the check for invalid UTF-8 to the caller. Its first Read blocks
// until three bytes have arrived.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}
