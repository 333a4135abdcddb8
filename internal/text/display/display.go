package display

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/internal/text/plural"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// shownBytes limits the length of a value or a text in the description of a sequence.
const shownBytes = 200

// Shortened truncates a text to about 200 bytes.
func Shortened(text string) string { return Truncated(text, shownBytes) }

// Truncated returns text, or the whole characters in its first n bytes and an ellipsis if it is longer.
func Truncated(text string, n int) string {
	if len(text) <= n {
		return text
	}
	return strings.ToValidUTF8(text[:n], "") + "…"
}

// ExcerptStart returns the position from which n bytes of two texts show their first difference, with some bytes before
// it. That is 0 if the difference is within the first n.
func ExcerptStart(a, b string, n int) int {
	same := 0
	for same < min(len(a), len(b)) && a[same] == b[same] {
		same++
	}
	if same < n {
		return 0
	}

	start := same - max(n/4, 1)
	for i := 1; i < utf8.UTFMax && start > 0 && !utf8.RuneStart(a[start]); i++ {
		start--
	}
	return start
}

// OneLine escapes the line breaks and other control codes of a canister's text, which could otherwise
// forge a verdict.
func OneLine(text string) string { return textfile.Escape(text, "") }

// Abridged shortens a list to about n lines: the first ones, the last ones, and a line that counts the rest.
func Abridged(lines []string, n int) []string {
	if len(lines) <= n+1 {
		return lines
	}
	return slices.Concat(lines[:n/2], []string{fmt.Sprintf("… %d more lines", len(lines)-n)},
		lines[len(lines)-(n-n/2):])
}

// Count formats n with thousands separators, followed by noun, which is made plural unless n is 1.
func Count(n uint64, noun string) string {
	digits := strconv.FormatUint(n, 10)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	if noun == "" {
		return digits
	}
	return digits + " " + plural.Word(n, noun, plural.Form(noun))
}
