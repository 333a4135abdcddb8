package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf16"
	"unicode/utf8"
)

// Decode converts a text file to UTF-8. It accepts a byte-order mark and UTF-16. In a file without any line feed, it
// turns carriage returns into line feeds. CRLF is left unchanged, so callers must accept it. It rejects legacy code
// pages, which cannot be detected reliably.
func Decode(file []byte) ([]byte, error) {
	file, err := Unwrap(file)
	for line, text := 1, file; len(text) > 0; {
		r, size := utf8.DecodeRune(text)
		if r == utf8.RuneError && size == 1 {
			return nil, fmt.Errorf("line %d is not UTF-8 text: the byte %#x; save the file as UTF-8", line, text[0])
		}
		if r == '\n' {
			line++
		}
		text = text[size:]
	}
	return file, err
}

// Unwrap is like Decode, but leaves the check for invalid UTF-8 to the caller.
func Unwrap(file []byte) ([]byte, error) {
	var err error
	if order, rest := utf16Order(file); order != nil {
		if file, err = fromUTF16(rest, order); err != nil {
			return nil, err
		}
	}
	file = bytes.TrimPrefix(file, []byte("\ufeff"))
	if !bytes.Contains(file, []byte("\n")) {
		file = bytes.ReplaceAll(file, []byte("\r"), []byte("\n"))
	}
	return file, nil
}

// utf16Order returns the byte order of a UTF-16 file, or nil for other files. It uses the byte-order mark, or else the
// zero bytes of the first two characters, which are ASCII in all our formats.
func utf16Order(file []byte) (order binary.ByteOrder, rest []byte) {
	switch {
	case bytes.HasPrefix(file, []byte{0xff, 0xfe}):
		return binary.LittleEndian, file[2:]
	case bytes.HasPrefix(file, []byte{0xfe, 0xff}):
		return binary.BigEndian, file[2:]
	case len(file) < 4 || len(file)%2 != 0:
	case file[0] != 0 && file[1] == 0 && file[2] != 0 && file[3] == 0:
		return binary.LittleEndian, file
	case file[0] == 0 && file[1] != 0 && file[2] == 0 && file[3] != 0:
		return binary.BigEndian, file
	}
	return nil, file
}

func fromUTF16(text []byte, order binary.ByteOrder) ([]byte, error) {
	if len(text)%2 != 0 {
		return nil, errors.New("the file is in UTF-16 and cut off: it has an odd number of bytes")
	}
	units := make([]uint16, len(text)/2)
	for i := range units {
		units[i] = order.Uint16(text[2*i:])
	}
	out := make([]byte, 0, len(text))
	for i := 0; i < len(units); i++ {
		r := rune(units[i])
		if utf16.IsSurrogate(r) {
			if i+1 == len(units) || utf16.DecodeRune(r, rune(units[i+1])) == utf8.RuneError {
				return nil, fmt.Errorf("the file is in UTF-16, and its character %d is half of a pair", i+1)
			}
			r = utf16.DecodeRune(r, rune(units[i+1]))
			i++
		}
		out = utf8.AppendRune(out, r)
	}
	return out, nil
}
