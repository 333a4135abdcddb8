package plainjson

import (
	"math"
	"strings"
)

// reader is a position in a text. The text is the caller's buffer, so no value may keep a part of it,
// except in reader.apart.
type reader struct {
	text string
	next int
	// calls counts the parts that an unmarshaler may have read.
	calls int
}

// TrimSpace returns text without the white space at its beginning.
func TrimSpace(text []byte) []byte {
	for len(text) > 0 && isSpace(text[0]) {
		text = text[1:]
	}
	return text
}

func isSpace(c byte) bool { return c <= ' ' && (c == ' ' || c == '\n' || c == '\t' || c == '\r') }

// peek skips white space, and returns the next byte, or 0 at the end.
func (r *reader) peek() byte {
	for ; r.next < len(r.text); r.next++ {
		if c := r.text[r.next]; !isSpace(c) {
			return c
		}
	}
	return 0
}

// take is like skip, after any white space.
func (r *reader) take(c byte) bool { return r.peek() == c && r.skip(c) }

// skip consumes the next byte if it is c, and reports whether it was.
func (r *reader) skip(c byte) bool {
	if r.next < len(r.text) && r.text[r.next] == c {
		r.next++
		return true
	}
	return false
}

// literal is like skip, for several bytes.
func (r *reader) literal(s string) bool {
	if strings.HasPrefix(r.text[r.next:], s) {
		r.next += len(s)
		return true
	}
	return false
}

// magnitude reads a number that has no sign, fraction or exponent.
func (r *reader) magnitude() (n uint64, ok bool) {
	text, length := r.text[r.next:], 0
	for ; length < len(text) && text[length]-'0' < 10; length++ {
		digit := uint64(text[length] - '0')
		if n > math.MaxUint64/10 || 10*n+digit < digit {
			return 0, false
		}
		n = 10*n + digit
	}
	r.next += length

	isValid := length == 1 || length > 1 && text[0] != '0'
	continues := r.skip('.') || r.skip('e') || r.skip('E')
	return n, isValid && !continues
}

// number reads any number and returns its text, or "" if it is invalid.
func (r *reader) number() string {
	start := r.next
	r.skip('-')
	if !r.skip('0') && !r.digits() {
		return ""
	}
	if r.skip('.') && !r.digits() {
		return ""
	}

	if r.skip('e') || r.skip('E') {
		if !r.skip('+') {
			r.skip('-')
		}
		if !r.digits() {
			return ""
		}
	}
	return r.text[start:r.next]
}

// digits consumes digits, and reports whether there were any.
func (r *reader) digits() bool {
	start := r.next
	for r.next < len(r.text) && r.text[r.next]-'0' < 10 {
		r.next++
	}
	return r.next > start
}
