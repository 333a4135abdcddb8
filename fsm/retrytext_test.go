package fsm

import (
	"strings"
	"testing"
)

// The results are replicated state, so the test spells them out.
func TestShorten(t *testing.T) {
	const end = "... (the rest was too long to be kept for a retry)"
	repeat := strings.Repeat
	for name, tc := range map[string]struct {
		text  string
		limit uint64
		want  string
	}{
		"at the limit":       {repeat("x", 600), 600, repeat("x", 600)},
		"above the limit":    {repeat("x", 601), 600, repeat("x", 550) + end},
		"a low limit":        {repeat("x", 513), 0, repeat("x", 462) + end},
		"within a character": {repeat("€", 300), 600, repeat("€", 183) + end},
	} {
		got := ShortenForRetry(tc.text, tc.limit)
		if got != tc.want || IsShortenedForRetry(got) != (got != tc.text) {
			t.Errorf("%s: got %q, shortened: %v", name, got, IsShortenedForRetry(got))
		}
	}
}
