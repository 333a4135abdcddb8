package display

import "testing"

func TestAnExcerptShowsTheFirstDifference(t *testing.T) {
	for _, c := range []struct{ a, b, want string }{
		{"0123a", "0123b", "0123a"},
		{"0123456789a", "0123456789b", "89a"},
		{"0123456789", "0123456789b", "89"},
		{"0123456€a", "0123456€b", "€a"},
	} {
		if got := c.a[ExcerptStart(c.a, c.b, 8):]; got != c.want {
			t.Errorf("%q and %q: got %q, want %q", c.a, c.b, got, c.want)
		}
	}
}
