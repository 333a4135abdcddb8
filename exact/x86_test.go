//go:build linux && amd64

package exact

import (
	"os"
	"path"
	"testing"
)

// TestDecoderAgreesWithTheLineTable: in all of this binary's Go code, each line ends where an instruction ends.
func TestDecoderAgreesWithTheLineTable(t *testing.T) {
	auxv := must(os.ReadFile("/proc/self/auxv"))
	p := &process{id: os.Getpid(), isGo: true, start: auxiliary(auxv)[auxEntry]}
	defer p.dropFunctions()
	lines := 0
	for f := range p.functions().all {
		if path.Ext(f.file()) != ".go" {
			continue
		}
		for s := range f.stretches(linesWord) {
			var last instruction
			for last = range instructions(f.code()[s.from-f.entry:s.to-f.entry], s.from) {
			}
			if lines++; last.next != s.to {
				t.Fatalf("%s: the instruction at %x ends at %x, but its line at %x", f.name(), last.at, last.next, s.to)
			}
		}
	}
	if lines < 10_000 {
		t.Errorf("only %d lines were decoded", lines)
	}
}
