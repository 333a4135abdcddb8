package ddmin

import (
	"fmt"
	"iter"
	"strings"
	"testing"
)

type order func(length func() int) iter.Seq2[int, int]

func halves(length func() int) iter.Seq2[int, int] { return Ranges(length()/2, length) }

func TestOrders(t *testing.T) {
	for name, c := range map[string]struct {
		order order
		want  string
	}{
		"Ranges":   {halves, "3-5 1-3 0-1 4-5 3-4 2-3 1-2 0-1"},
		"Forwards": {Forwards, "0-5 0-2 2-4 4-5 0-1 1-2 2-3 3-4 4-5"},
		"Minimal":  {Minimal, "2-5 0-2 4-5 3-4 2-3 1-2 0-1"},
		"Pairs":    {Pairs, "0-1 0-2 0-3 0-4 1-2 1-3 1-4 2-3 2-4 3-4"},
	} {
		var tried []string
		for from, to := range c.order(func() int { return 5 }) {
			tried = append(tried, fmt.Sprint(from, "-", to))
		}
		if got := strings.Join(tried, " "); got != c.want {
			t.Errorf("%s tried %s, want %s", name, got, c.want)
		}

		for range c.order(func() int { return 5 }) {
			break // the runtime panics if the iterator goes on
		}
		for range c.order(func() int { return 0 }) {
			t.Errorf("%s tried a part of an empty list", name)
		}
	}
}

func shrink(text string, o order, fails func(string) bool) string {
	for from, to := range o(func() int { return len(text) }) {
		if shorter := text[:from] + text[to:]; fails(shorter) {
			text = shorter
		}
	}
	return text
}

func TestRangesFollowTheShrinkingList(t *testing.T) {
	fails := func(s string) bool { return strings.Contains(s, "a") && strings.Contains(s, "b") }
	for name, o := range map[string]order{"Ranges": halves, "Forwards": Forwards, "Minimal": Minimal} {
		for a := range 20 {
			for b := range 20 {
				text := strings.Repeat(".", a) + "a" + strings.Repeat(".", b) + "b..."
				if got := shrink(text, o, fails); got != "ab" {
					t.Fatalf("%s shrank %s to %s", name, text, got)
				}
			}
		}
	}
}

// The item c can go only after a has gone, and a pass backwards comes to a last.
func TestMinimalRepeatsItsLastPass(t *testing.T) {
	fails := func(s string) bool { return s == "abc" || s == "bc" || s == "b" }
	if once, got := shrink("abc", halves, fails), shrink("abc", Minimal, fails); once != "bc" || got != "b" {
		t.Errorf("one pass left %s, and Minimal %s", once, got)
	}
}

// An attempt is a run of the user's test, so a pass that cannot help is worth avoiding.
func TestMinimalRepeatsNoPassInVain(t *testing.T) {
	attempts := 0
	got := shrink("abcd....", Minimal, func(s string) bool {
		attempts++
		return strings.HasPrefix(s, "abcd")
	})
	if got != "abcd" || attempts != 8 {
		t.Errorf("%d attempts left %s, want 8 and abcd", attempts, got)
	}
}
