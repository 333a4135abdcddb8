package candid

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

type tokenKind uint8

const (
	tokEnd tokenKind = iota
	tokName
	tokNumber
	tokText
	tokMark // punctuation
)

type token struct {
	kind tokenKind
	text string // for a quoted text, its unescaped contents
	at   int
}

const maxDepth = 200 // limit on the nesting of values and types

// parser reads tokens. It keeps the first error and returns end of input from then on.
type parser struct {
	src   string
	pos   int
	tok   token
	err   error
	depth int
}

func newParser(src string) *parser {
	p := &parser{src: src}
	p.next()
	return p
}

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf("candid: %s: %s", place(p.src, p.tok.at), frozen.Sprintf(format, args...))
	}
	p.tok = token{at: p.tok.at}
	p.pos = len(p.src)
}

// place formats a position in src for an error message.
func place(src string, at int) string {
	line := 1 + strings.Count(src[:at], "\n")
	return fmt.Sprintf("line %d, column %d", line, at-strings.LastIndexByte(src[:at], '\n'))
}

// deeper increments the nesting depth and fails the parse if it exceeds maxDepth. The caller must call the returned
// function to restore the depth.
func (p *parser) deeper() func() {
	if p.depth++; p.depth > maxDepth {
		p.fail("nested deeper than %d", maxDepth)
	}
	return func() { p.depth-- }
}

// is reports whether the next token is the given punctuation or name. accept also consumes it.
func (p *parser) is(text string) bool {
	return (p.tok.kind == tokMark || p.tok.kind == tokName) && p.tok.text == text
}

func (p *parser) accept(text string) bool {
	ok := p.is(text)
	if ok {
		p.next()
	}
	return ok
}

func (p *parser) expect(text string) {
	if !p.accept(text) {
		p.fail("%q expected, not %q", text, p.tok.text)
	}
}

func (p *parser) take() token {
	t := p.tok
	p.next()
	return t
}

func (p *parser) next() {
	p.skip()
	p.tok = token{at: p.pos}
	if p.pos == len(p.src) || p.err != nil {
		return
	}
	rest := p.src[p.pos:]
	switch c := rest[0]; {
	case c == '"':
		p.text()
	case isLetter(c):
		p.word(tokName, func(c byte) bool { return isLetter(c) || isDigit(c) })
	case isDigit(c), (c == '-' || c == '+') && len(rest) > 1 && isDigit(rest[1]):
		p.number()
	case strings.HasPrefix(rest, "->"):
		p.tok, p.pos = token{tokMark, "->", p.pos}, p.pos+2
	case strings.IndexByte("(){}[];:,=.!", c) >= 0:
		p.tok, p.pos = token{tokMark, rest[:1], p.pos}, p.pos+1
	default:
		r, _ := utf8.DecodeRuneInString(rest)
		p.fail("%q is not part of Candid", r)
	}
}

func isLetter(c byte) bool { return c == '_' || c|0x20 >= 'a' && c|0x20 <= 'z' }
func isDigit(c byte) bool  { return c >= '0' && c <= '9' }

// IsText reports whether a text looks like Candid arguments: it starts with a parenthesis, after any white space,
// comments and byte-order mark.
func IsText(text string) bool {
	p := parser{src: text}
	p.skip()
	return strings.HasPrefix(text[p.pos:], "(")
}

// skip skips white space and comments.
func (p *parser) skip() {
	for p.pos < len(p.src) {
		rest := p.src[p.pos:]
		switch {
		case strings.IndexByte(" \t\r\n", rest[0]) >= 0:
			p.pos++
		case strings.HasPrefix(rest, "\ufeff"): // a file's byte-order mark
			p.pos += len("\ufeff")
		case strings.HasPrefix(rest, "//"):
			n := strings.IndexAny(rest, "\r\n")
			if n < 0 {
				n = len(rest)
			}
			p.pos += n
		case strings.HasPrefix(rest, "/*"):
			n := commentEnd(rest)
			if n < 0 {
				p.tok.at = p.pos
				p.fail("a comment without an end")
				return
			}
			p.pos += n
		default:
			return
		}
	}
}

// commentEnd returns the length of the comment at the start of a text, including nested comments, or -1 if it is not
// terminated.
func commentEnd(text string) int {
	depth := 0
	for i := 0; i+1 < len(text); {
		switch text[i : i+2] {
		case "/*":
			depth++
			i += 2
		case "*/":
			i += 2
			if depth--; depth == 0 {
				return i
			}
		default:
			i++
		}
	}
	return -1
}

func (p *parser) word(kind tokenKind, part func(byte) bool) {
	end := p.pos + 1
	for end < len(p.src) && part(p.src[end]) {
		end++
	}
	p.tok, p.pos = token{kind, p.src[p.pos:end], p.pos}, end
}

// number scans a number literal: decimal or hexadecimal digits with optional underscores, a fraction and an exponent.
func (p *parser) number() {
	exponent := byte('e')
	if isHex(p.src[p.pos:]) {
		exponent = 'p'
	}
	last := byte('0')
	p.word(tokNumber, func(c byte) bool {
		ok := isDigit(c) || isLetter(c) || c == '.' || (c == '-' || c == '+') && last|0x20 == exponent
		last = c
		return ok
	})
	text := p.tok.text
	if _, digits, hex := strings.Cut(text, "x"); hex && (digits == "" || !isHexDigit(digits[0])) {
		p.fail("%q: a hexadecimal digit comes after 0x", text)
		return
	}
	for i := range text {
		if text[i] == '_' && (i == 0 || i+1 == len(text) || !isHexDigit(text[i-1]) || !isHexDigit(text[i+1])) {
			p.fail("%q: an underscore stands between two digits", text)
			return
		}
	}
	p.tok.text = strings.ReplaceAll(text, "_", "")
}

func isHex(number string) bool { return strings.HasPrefix(strings.TrimLeft(number, "+-"), "0x") }

func isHexDigit(c byte) bool { return isDigit(c) || c|0x20 >= 'a' && c|0x20 <= 'f' }

// text scans a quoted string. It may contain arbitrary bytes, since blobs use the same syntax.
func (p *parser) text() {
	start := p.pos
	var b []byte
	for p.pos++; ; {
		if p.pos >= len(p.src) {
			p.tok.at = start
			p.fail("a text without an end")
			return
		}
		c := p.src[p.pos]
		p.pos++
		if c == '"' {
			break
		}
		if c == '\\' {
			if b = p.escape(b); p.err != nil {
				return
			}
			continue
		}
		b = append(b, c)
	}
	p.tok = token{tokText, string(b), start}
}

var escapes = map[byte]byte{'n': '\n', 'r': '\r', 't': '\t', '\\': '\\', '"': '"', '\'': '\''}

func (p *parser) escape(b []byte) []byte {
	rest := p.src[p.pos:]
	if rest == "" {
		return b
	}
	if c, ok := escapes[rest[0]]; ok {
		p.pos++
		return append(b, c)
	}
	// Check the prefix before searching for "}", or every escape would scan the rest of a long text.
	if long, ok := strings.CutPrefix(rest, "u{"); ok {
		digits, after, ended := strings.Cut(long, "}")
		r, err := strconv.ParseUint(strings.ReplaceAll(digits, "_", ""), 16, 32)
		if ended && err == nil && utf8.ValidRune(rune(r)) {
			p.pos = len(p.src) - len(after)
			return utf8.AppendRune(b, rune(r))
		}
	}
	if len(rest) >= 2 {
		if v, err := strconv.ParseUint(rest[:2], 16, 8); err == nil {
			p.pos += 2
			return append(b, byte(v))
		}
	}
	p.tok.at = p.pos
	p.fail("an unknown escape in a text")
	return b
}
