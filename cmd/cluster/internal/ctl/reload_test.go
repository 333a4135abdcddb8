package ctl

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

// moduleWith returns a module that has only these two sections.
func moduleWith(retention, declarations string) []byte {
	module := []byte("\x00asm\x01\x00\x00\x00")
	for name, text := range map[string]string{
		metadata.RetentionSection: retention, metadata.DeclarationsSection: declarations,
	} {
		section := append(binary.AppendUvarint(nil, uint64(len(name))), name+text...)
		module = append(binary.AppendUvarint(append(module, 0), uint64(len(section))), section...)
	}
	return module
}

func TestReasonsToHold(t *testing.T) {
	const old = `{"version":2,"saved":["n","rows"],"tagged":["T.log"],"unsavable":["T.f"],"hooked":["H"]}`
	for name, test := range map[string]struct{ old, now, declarations, want string }{
		"only code":          {old: old, now: old, declarations: "package m\n"},
		"a new tagged field": {old: old, now: `{"version":2,"tagged":["T.cache","T.log"]}`},
		"a migration":        {old: old, now: `{"version":3}`, want: "from 2 to 3"},
		"a removed one":      {old: old, now: `{"version":1}`, want: "from 2 to 1"},
		"a drop":             {old: old, now: old, declarations: "drop m.seen\n", want: "drop m.seen"},
		"a drop in a type":   {old: old, now: old, declarations: "drop-in m T.n\n", want: "drop T.n"},
		"a tag":              {old: old, now: `{"version":2,"tagged":["T.rows"]}`, want: "T.rows is now tagged"},
		"a tag, renamed":     {old: old, now: `{"version":2,"tagged":["U.rows"]}`, want: "U.rows is now tagged"},
		"unsavable":          {old: old, now: `{"version":2,"unsavable":["T.f","T.g"]}`, want: "T.g cannot be saved"},
		"a hook":             {old: old, now: `{"version":2,"hooked":["H","T"]}`, want: "T has a new marshaler"},
		"an older release":   {now: old, want: "not built by this release"},
	} {
		reasons := reasonsToHold(moduleWith(test.old, ""), moduleWith(test.now, test.declarations))
		got := strings.Join(reasons, "\n")
		if len(reasons) > 1 || !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, reasons, test.want)
		}
	}
}
