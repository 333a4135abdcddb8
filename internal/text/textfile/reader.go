package textfile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// NewReader decodes a text stream to UTF-8 and drops its byte-order mark. UTF-16 must have a mark; an unpaired
// surrogate becomes U+FFFD. Line ends are unchanged. NewReader blocks until the first three bytes arrive.
func NewReader(r io.Reader) (io.Reader, error) {
	from := bufio.NewReader(r)
	start, err := from.Peek(3)
	if err != nil && err != io.EOF {
		return nil, err
	}
	order, rest := utf16Order(start)
	_, _ = from.Discard(len(start) - len(bytes.TrimPrefix(rest, []byte("\ufeff")))) // they are in the buffer
	if order == nil {
		return from, nil
	}
	return &wideReader{from: from, order: order}, nil
}

// wideReader decodes UTF-16.
type wideReader struct {
	from    *bufio.Reader
	order   binary.ByteOrder
	first   rune // pending first half of a surrogate pair, or 0
	decoded bytes.Buffer
}

// Read implements io.Reader. It blocks only until one character has arrived, and then also returns those that are
// already buffered.
func (w *wideReader) Read(p []byte) (int, error) {
	for w.decoded.Len() == 0 || w.from.Buffered() >= 2 {
		unit, err := w.from.Peek(2)
		switch {
		case err == io.EOF && (len(unit) > 0 || w.first != 0): // cut off within a character
			w.add(utf8.RuneError)
		case err != nil:
			return 0, err
		default:
			w.add(rune(w.order.Uint16(unit)))
		}
		_, _ = w.from.Discard(len(unit)) // they are in the buffer
	}
	return w.decoded.Read(p)
}

func (w *wideReader) add(unit rune) {
	if w.first != 0 {
		pair := utf16.DecodeRune(w.first, unit)
		w.first = 0
		if w.decoded.WriteRune(pair); pair != utf8.RuneError {
			return
		}
	}
	if utf16.IsSurrogate(unit) {
		w.first = unit
	} else {
		w.decoded.WriteRune(unit)
	}
}
