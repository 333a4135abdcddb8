package cli

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestProgressKeepsOutOfTheOutput(t *testing.T) {
	var shown bytes.Buffer
	p := &progress{terminal: &shown, step: "copying \x1b"}
	w := &progressWriter{&shown, p}
	drawsAfter := func(d time.Duration) bool {
		shown.Reset()
		p.draw(p.printed.Add(d))
		return strings.Contains(shown.String(), `copying \x1b`)
	}
	if fmt.Fprint(w, "half a"); drawsAfter(time.Hour) {
		t.Error("drawn over half a line")
	}
	if fmt.Fprintln(w, " line"); drawsAfter(time.Second/2) || !drawsAfter(time.Second) {
		t.Error("not drawn after a second of silence, or much earlier")
	}
	if fmt.Fprintln(w, "done"); !strings.HasSuffix(shown.String(), "\r"+clearLine+"done\n") {
		t.Errorf("not erased: %q", &shown)
	}
	if p.setReading(true); drawsAfter(time.Hour) {
		t.Error("drawn over what somebody types")
	}
}
