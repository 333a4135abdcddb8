package plainjson

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// A backslash and a byte of escapeLetters stand for the byte of escapedBytes with the same index.
const escapeLetters, escapedBytes = `"\nrtbf/`, "\"\\\n\r\t\b\f/"

// skipPlain returns the index of the first byte from s[i] on that is a control character, beyond ASCII, or one of
// "&<>\. Without one, it returns len(s).
func skipPlain(s string, i int) int {
	// A subtraction sets the high bit of a byte that is too small, and XOR makes a sought byte zero. " and & differ in
	// one bit, and so do < and >.
	const ones = 0x0101010101010101
	for ; i+8 <= len(s); i += 8 {
		w := wordAt(s, i)
		control := w - ones*' '
		quote := ((w | ones*4) ^ ones*'&') - ones
		angle := ((w | ones*2) ^ ones*'>') - ones
		backslash := (w ^ ones*'\\') - ones
		if (w|control|quote|angle|backslash)&(ones*0x80) != 0 {
			break
		}
	}

	for ; i < len(s); i++ {
		if c := s[i]; c < ' ' || c >= utf8.RuneSelf || c|4 == '&' || c|2 == '>' || c == '\\' {
			break
		}
	}
	return i
}

// quoted reads a string. It returns the text between the quotes, and its size once the escapes are replaced.
func (r *reader) quoted() (text string, size int, ok bool) {
	if !r.skip('"') {
		return "", 0, false
	}

	s, saved := r.text[r.next:], 0
	for i := skipPlain(s, 0); i < len(s); {
		switch c := s[i]; {
		case c == '"':
			r.next += i + 1
			return s[:i], i - saved, true
		case c == '\\':
			char, n := unescape(s[i:])
			if n == 0 {
				return "", 0, false
			}
			saved += n - utf8.RuneLen(char)
			i += n
		case c >= utf8.RuneSelf:
			_, n := utf8.DecodeRuneInString(s[i:])
			if n == 1 {
				return "", 0, false
			}
			i += n
		case c < ' ':
			return "", 0, false
		default:
			i = skipPlain(s, i+1)
		}
	}
	return "", 0, false
}

// unescaped reads a string that has no escapes. The result aliases the reader's text.
func (r *reader) unescaped() (string, bool) {
	text, size, ok := r.quoted()
	return text, ok && size == len(text)
}

// string reads a string into new memory.
func (r *reader) string(to *string) bool {
	text, size, ok := r.quoted()
	if size == len(text) {
		*to = string(asBytes(text))
		return ok
	}

	b := make([]byte, 0, size)
	for len(b)+len(text) > size { // an escape is left
		i := strings.IndexByte(text, '\\')
		char, n := unescape(text[i:])
		b = utf8.AppendRune(append(b, text[:i]...), char)
		text = text[i+n:]
	}
	*to = asString(append(b, text...))
	return true
}

// unescape decodes the escape with which s begins. The length is 0 for an invalid one, or an unpaired surrogate.
func unescape(s string) (char rune, length int) {
	if len(s) > 1 && s[1] != 'u' {
		if i := strings.IndexByte(escapeLetters, s[1]); i >= 0 {
			return rune(escapedBytes[i]), 2
		}
	}

	first := codeUnit(s)
	if first < 0 {
		return 0, 0
	}
	if !utf16.IsSurrogate(first) {
		return first, unitLength
	}
	if char := utf16.DecodeRune(first, codeUnit(s[unitLength:])); char != utf8.RuneError {
		return char, 2 * unitLength
	}
	return 0, 0
}

const unitLength = len(`\u0000`)

// codeUnit returns the number in the \u escape with which s begins, or -1.
func codeUnit(s string) rune {
	if len(s) < unitLength || s[:2] != `\u` {
		return -1
	}
	n, err := strconv.ParseUint(s[2:unitLength], 16, 16)
	if err != nil {
		return -1
	}
	return rune(n)
}

// appendString appends s in quotes. A byte that is not UTF-8 becomes an unpaired surrogate.
func appendString(b []byte, s string) []byte {
	b = append(b, '"')
	written := 0
	for i := skipPlain(s, 0); i < len(s); {
		char, n := utf8.DecodeRuneInString(s[i:])
		if char == utf8.RuneError && n == 1 {
			char = 0xdc00 | rune(s[i])
		}
		if n == 1 || char == '\u2028' || char == '\u2029' {
			b = appendEscape(append(b, s[written:i]...), char)
			written = i + n
		}

		i += n
		if i < len(s) && s[i] < utf8.RuneSelf {
			i = skipPlain(s, i)
		}
	}
	return append(append(b, s[written:]...), '"')
}

func appendEscape(b []byte, char rune) []byte {
	if i := strings.IndexByte(escapedBytes, byte(char)); i >= 0 && char < utf8.RuneSelf {
		return append(b, '\\', escapeLetters[i])
	}
	const hex = "0123456789abcdef"
	return append(b, '\\', 'u', hex[char>>12], hex[char>>8&15], hex[char>>4&15], hex[char&15])
}
