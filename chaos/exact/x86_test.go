//go:build linux && amd64

package exact

import (
	"os"
	"path"
	"syscall"
	"testing"
)

func TestAddressOfAnOperand(t *testing.T) {
	regs := syscall.PtraceRegs{Rax: 0x100, Rcx: 2, Rsp: 0x200, R8: 0x300, R12: 5, R13: 0x400}
	for _, c := range []struct {
		text, code string
		want       uint64
	}{
		{"incq (%rax)", "\x48\xff\x00", 0x100},
		{"incq -8(%r8)", "\x49\xff\x40\xf8", 0x2f8},
		{"incq 8(%rsp)", "\x48\xff\x44\x24\x08", 0x208},
		{"incq (%rax,%rcx,8)", "\x48\xff\x04\xc8", 0x110},
		{"lock incq 0(%r13,%r12,2)", "\xf0\x4b\xff\x44\x65\x00", 0x40a},
		{"incl 16(,%rcx,4)", "\xff\x04\x8d\x10\x00\x00\x00", 0x18},
		{"incq 16(%rip)", "\x48\xff\x05\x10\x00\x00\x00", 0x1017},
		{"vmovdqu %ymm0,(%r8)", "\xc4\xc1\x7e\x7f\x00", 0x300},
	} {
		for in := range instructions([]byte(c.code), 0x1000) {
			if got := in.address(&regs); got != c.want {
				t.Errorf("%s: got %#x, want %#x", c.text, got, c.want)
			}
		}
	}
}

// TestDecoderAgreesWithTheLineTable: in all of this binary's Go code, each line ends where an instruction ends.
func TestDecoderAgreesWithTheLineTable(t *testing.T) {
	auxv := must(os.ReadFile("/proc/self/auxv"))
	p := &process{id: os.Getpid(), isGo: true, entryPoint: auxiliary(auxv)[auxEntry]}
	defer p.dropFunctions()
	lines := 0
	for f := range p.functions().all {
		if path.Ext(f.file()) != ".go" {
			continue
		}
		for s := range f.pcValues(linesWord) {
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
