package fsm

import (
	"strings"
	"unicode/utf8"
)

// This file shortens the text of a result that a session keeps for retries, and recognizes such a text. Its
// output is part of the replicated state, so a change needs a new rule set.

const (
	// retryNote ends a shortened text.
	retryNote = "... (the rest was too long to be kept for a retry)"
	// minRetryText is the length that is kept under any limit, so that a retry still learns why its message failed.
	minRetryText = 512
)

// ShortenForRetry returns text if it has at most max(limit, 512) bytes, and otherwise its start and a note, within that
// length. A shortened text shares no memory with the original.
func ShortenForRetry(text string, limit uint64) string {
	limit = max(limit, minRetryText)
	if uint64(len(text)) <= limit {
		return text
	}

	// A checkpoint with half a character could not be decoded.
	end := int(limit) - len(retryNote)
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + retryNote
}

// IsShortenedForRetry reports whether text ends with the note that ShortenForRetry adds.
func IsShortenedForRetry(text string) bool { return strings.HasSuffix(text, retryNote) }
