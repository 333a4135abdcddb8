package retrytext

import (
	"strings"
	"unicode/utf8"
)

const (
	// note ends a shortened text.
	note = "... (the rest was too long to be kept for a retry)"
	// minLimit is the length that is kept under any limit, so that a retry still learns why its message failed.
	minLimit = 512
)

// Shorten returns text if it has at most max(limit, 512) bytes, and otherwise its start and a note, within that length.
// A shortened text shares no memory with the original.
func Shorten(text string, limit uint64) string {
	limit = max(limit, minLimit)
	if uint64(len(text)) <= limit {
		return text
	}

	// A checkpoint with half a character could not be decoded.
	end := int(limit) - len(note)
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + note
}

// IsShortened reports whether text ends with the note that Shorten adds.
func IsShortened(text string) bool { return strings.HasSuffix(text, note) }
