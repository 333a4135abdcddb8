package ctl

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// moduleWith returns a module that has only this section.
func moduleWith(retention string) []byte {
	name := metadata.RetentionSection
	section := append(binary.AppendUvarint(nil, uint64(len(name))), name+retention...)
	return append(binary.AppendUvarint([]byte("\x00asm\x01\x00\x00\x00\x00"), uint64(len(section))), section...)
}

func TestReasonsToHold(t *testing.T) {
	const old = `{"version":2,"saved":["n","rows"],"tagged":["T.log"],"unsavable":["T.f"],"hooks":{"H":"1"},` +
		`"variables":["m.seen"],"ignored":["m.calls"]}`
	const dropping = `{"version":2,"dropped":["T.n"]}`
	for name, test := range map[string]struct{ old, now, want string }{
		"only code":              {old: old, now: old},
		"a new tagged field":     {old: old, now: `{"version":2,"tagged":["T.cache","T.log"]}`},
		"a new ignored variable": {old: old, now: `{"version":2,"ignored":["m.hits"]}`},
		"a migration":            {old: old, now: `{"version":3}`, want: "from 2 to 3"},
		"a removed migration":    {old: old, now: `{"version":1}`, want: "from 2 to 1"},
		"a drop":                 {old: old, now: dropping, want: "drop T.n"},
		"an old drop":            {old: dropping, now: dropping, want: "drop T.n"},
		"an ignored variable":    {old: old, now: `{"version":2,"ignored":["m.seen"]}`, want: "m.seen is now under"},
		"a tag":                  {old: old, now: `{"version":2,"tagged":["T.rows"]}`, want: "T.rows is now tagged"},
		"a tag, renamed":         {old: old, now: `{"version":2,"tagged":["U.rows"]}`, want: "U.rows is now tagged"},
		"unsavable":              {old: old, now: `{"version":2,"unsavable":["T.f","T.g"]}`, want: "T.g cannot be saved"},
		"a new hook":             {old: old, now: `{"version":2,"hooks":{"H":"1","T":"2"}}`, want: "T or its marshaler"},
		"an edited hook":         {old: old, now: `{"version":2,"hooks":{"H":"2"}}`, want: "H or its marshaler"},
		"an older release":       {now: old, want: "not built by this release"},
	} {
		reasons := reasonsToHold(moduleWith(test.old), moduleWith(test.now))
		got := strings.Join(reasons, "\n")
		if len(reasons) > 1 || !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, reasons, test.want)
		}
	}
}
