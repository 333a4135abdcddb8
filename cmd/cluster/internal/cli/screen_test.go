package cli

import (
	"strings"
	"testing"
)

func TestScreen(t *testing.T) {
	var b strings.Builder
	s := NewScreen(&b)
	s.Show([]string{"one", "two"})
	s.Show([]string{"three"})
	if got, want := b.String(), "one  |  two\nthree\n"; got != want {
		t.Errorf("into a file: %q, want %q", got, want)
	}
	b.Reset()
	s.Terminal = true
	s.Show([]string{"one", "two"})
	b.Reset()
	s.Show([]string{"three"})
	if got, want := b.String(), wrapOff+cursorUp+cursorUp+"\rthree"+clearLine+"\n\r"+clearLine+"\n"+wrapOn; got != want {
		t.Errorf("on a terminal: %q, want %q", got, want)
	}
	s.Settle()
	b.Reset()
	s.Show([]string{"four"})
	if strings.Contains(b.String(), cursorUp) {
		t.Errorf("after settle: %q goes up", b.String())
	}
}
