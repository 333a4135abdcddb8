package frozen

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// IsPrint is like strconv.IsPrint.
func IsPrint(r rune) bool {
	i, isBound := slices.BinarySearch(printableBounds, r)
	if isBound {
		i++
	}
	return i%2 == 1
}

// Quote is like strconv.Quote.
func Quote(s string) string { return unescapePrintable(strconv.QuoteToASCII(s)) }

// unescapePrintable replaces the escapes of printable runes in a text that was quoted to ASCII. Such a text does not
// depend on any table.
func unescapePrintable(quoted string) string {
	var b strings.Builder
	for {
		at := strings.IndexByte(quoted, '\\')
		if at < 0 {
			b.WriteString(quoted)
			return b.String()
		}
		b.WriteString(quoted[:at])
		quoted = quoted[at:]

		if quoted[1] == 'u' || quoted[1] == 'U' {
			if r, _, rest, err := strconv.UnquoteChar(quoted, 0); err == nil && IsPrint(r) {
				b.WriteRune(r)
				quoted = rest
				continue
			}
		}

		// Another escape is copied with its second byte, which may be a backslash too.
		b.WriteString(quoted[:2])
		quoted = quoted[2:]
	}
}

// Sprintf is like fmt.Sprintf. Each verb must take exactly the next argument, and %q takes no flag but +, and no width.
func Sprintf(format string, args ...any) string {
	if false {
		_ = fmt.Sprintf(format, args...) // makes go vet check the callers
	}
	format, args = resolveQuotes(format, args)
	return fmt.Sprintf(format, args...)
}

// Errorf is like fmt.Errorf, with the restrictions of Sprintf.
func Errorf(format string, args ...any) error {
	if false {
		_ = fmt.Errorf(format, args...) // makes go vet check the callers
	}
	format, args = resolveQuotes(format, args)
	return fmt.Errorf(format, args...)
}

// resolveQuotes replaces each %q by %s, and its argument by the quoted text.
func resolveQuotes(format string, args []any) (string, []any) {
	var resolved strings.Builder
	args = slices.Clone(args)
	for i := 0; i < len(args); {
		text, rest, found := strings.Cut(format, "%")
		verb := strings.TrimLeft(rest, "+-# .0123456789")
		if !found || verb == "" {
			break
		}
		flags := rest[:len(rest)-len(verb)]
		format = verb[1:]

		if verb[0] == 'q' && !strings.Contains(flags, "+") {
			args[i] = unescapePrintable(fmt.Sprintf("%+"+flags+"q", args[i]))
			flags, verb = "", "s"
		}
		resolved.WriteString(text + "%" + flags + verb[:1])
		if verb[0] != '%' {
			i++
		}
	}
	return resolved.String() + format, args
}
