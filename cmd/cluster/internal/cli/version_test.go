package cli

import (
	"strings"
	"testing"
)

func TestVersion_String(t *testing.T) {
	for want, v := range map[string]version{
		"lockstep 1.2.3\n":                {Version: "(devel)"},
		"lockstep 1.2.3 v0.0.0-1-abc\n":   {Version: "v0.0.0-1-abc"},
		"lockstep 1.2.3 abc (modified)\n": {Version: "v0.0.0-1-abc", Revision: "abc", Modified: true},
	} {
		if v.Release = "1.2.3"; !strings.HasPrefix(v.String(), want) {
			t.Errorf("got %q, want the first line %q", v, want)
		}
	}
}
