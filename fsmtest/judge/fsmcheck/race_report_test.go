package fsmcheck

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

func TestRaceReports(t *testing.T) {
	frame := func(function, file string) string { return "  " + function + "()\n      " + file + ":7 +0x1c\n" }
	in := func(call string) string { return frame("m/_lockstep/machine.raced"+call, "m/_lockstep/machine/a.go") }
	report := func(x, y, creation string) string {
		return "output without a newline" + raceFooter + raceHeader + "Write at 0x00c0 by goroutine 8:\n" + x +
			"\nPrevious read at 0x00c0 by goroutine 9:\n" + y + "\nGoroutine 9 (running) created at:\n" +
			creation + raceFooter
	}
	code, test := frame("m.put", "user/a.go"), frame("m.fake", "user/a_test.go")
	apply, persist := code+in("Apply"), code+in("Persist")
	getter := frame("m.(*Store[go.shape.*a/b.T]).Get", "user/a.go") + in("Getter")
	const violation = "Persist races with Apply: violation"

	b := &fsmprogram.RaceBuild{Getters: []protocol.Getter{{Name: "Store.Get"}, {}}, UserFile: func(file string) string {
		_, name, _ := strings.Cut(file, "user/")
		return name
	}}
	for name, c := range map[string]struct{ text, want string }{
		"a goroutine of Persist": {report(apply, code, persist), violation},
		"an adapter":             {report(code+test+in("Apply"), persist, ""), violation},
		"a stand-in's helper": {report(code+test+apply, persist, ""),
			"Persist races with Apply, in a test file: warning"},
		"a generic getter":       {report(apply, getter, ""), "Store.Get races with Apply: warning"},
		"a background goroutine": {report(code, persist, ""), "Persist races with another goroutine: warning"},
		"two of those":           {report(code, code, ""), ""},
		"an image":               {report(apply, frame("image.walk", "m/_lockstep/image/a.go"), ""), ""},
		"a hook":                 {report(apply, frame("read", "m/_lockstep/machine/sources/a.go")+persist, ""), ""},
		"a cut report":           {raceHeader + "Write at 0x00c0 by goroutine 8:\n" + code, ""},
		"a fatal error": {mapHeader + "writes\n\ngoroutine 8 [running]:\n" + persist + "\ngoroutine 1 [select]:\n" +
			code + "\ngoroutine 9 [runnable]:\n" + apply, violation},
	} {
		var output raceOutput
		for _, c := range c.text {
			fmt.Fprintf(&output, "%c", c)
		}

		got := ""
		for _, found := range racesIn(b, string(output.text)) {
			got += fmt.Sprintf("%s: %v", found.headline(), found.severity(false))
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
