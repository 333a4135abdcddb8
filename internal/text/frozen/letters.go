package frozen

import "strings"

// isSpace is like unicode.IsSpace.
func isSpace(r rune) bool {
	const others = " \u0085\u00a0\u1680\u2028\u2029\u202f\u205f\u3000"
	return '\t' <= r && r <= '\r' || '\u2000' <= r && r <= '\u200a' || strings.ContainsRune(others, r)
}

// Fields is like strings.Fields.
func Fields(s string) []string { return strings.FieldsFunc(s, isSpace) }

// TrimSpace is like strings.TrimSpace.
func TrimSpace(s string) string { return strings.TrimFunc(s, isSpace) }

// ToUpperASCII is like strings.ToUpper for the runes whose upper case is in ASCII, and keeps all others.
func ToUpperASCII(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case 'a' <= r && r <= 'z':
			return r - 'a' + 'A'
		case r == '\u0131': // dotless i
			return 'I'
		case r == '\u017f': // long s
			return 'S'
		}
		return r
	}, s)
}
