package chaoscmd

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestExplainFitsItsWidth(t *testing.T) {
	for _, names := range [][]string{{}, explainable()} {
		var got strings.Builder
		c := newChaosExplainCommand()
		c.SetOut(&got)
		c.SetArgs(names)
		if err := c.Execute(); err != nil {
			t.Fatal(err)
		}
		for line := range strings.SplitSeq(got.String(), "\n") {
			if n := utf8.RuneCountInString(line); n > 100 {
				t.Errorf("%d columns: %s", n, line)
			}
		}
		for _, name := range explainable() {
			want := len(names) > 0 || !provokes(name) // the overview omits planted bugs
			if shown := strings.Contains(got.String(), name); shown != want {
				t.Errorf("with %d arguments, %s is shown: %v, want %v", len(names), name, shown, want)
			}
		}
	}
}
