package httpapi

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/gotrap"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

func TestAPanicIsOneEvent(t *testing.T) {
	const (
		head    = "trapped in canister_update_pop: "
		frame   = "at q.go:17 in q.(*Q).Pop"
		wasm    = "\nat a.org_q.__Q_.Pop (2 times)\n(the innermost 20 calls)"
		printed = "panic: a\n\tb\n\ngoroutine 7 [running]:\na.org/q.(*Q).Pop()\n\ta.org/q/q.go:17 +0x8"
		other   = head + "canister trapped: panic: x, at x.go:1\nat f"
	)
	s := serve(t, &fakeNode{id: "n1"})
	var want []string
	add := func(id uint64, text string, shown ...string) {
		s.cfg.Logs.Add(wire.LogLine{Canister: id, Text: text})
		want = append(want, shown...)
	}

	add(1, "panic: only words\n", "panic: only words\n")
	add(0, wording.TrackerNote+" tracker=adaptive")
	add(2, wording.TrackerNote, wording.TrackerNote)
	for range 2 { // on another goroutine, with other output in between
		for line := range strings.Lines(printed) {
			add(1, line)
			add(1, "a query\n", "a query\n")
			add(2, line, line)
		}
		add(1, head+"unreachable; standard error: "+printed+"\nat runtime.fatalpanic"+wasm, head+"panic: a\n\tb\n"+frame)
	}
	add(1, head+"canister trapped: panic: a\nat b, "+frame+wasm, head+"panic: a\nat b\n"+frame)
	add(1, head+"stack overflow"+wasm, head+"stack overflow"+wasm)
	add(2, other, other)

	// The dashboard's previous request may have ended at any line.
	all, _ := s.cfg.Logs.From(1)
	packages := map[uint64]gotrap.Packages{1: {"a.org/q"}}
	for cut := 1; cut < len(all.Lines); cut++ {
		lines := slices.Clone(all.Lines)
		early := s.events(wire.LogReport{Lines: lines[:cut], Next: lines[cut].Number}, packages)
		late := s.events(wire.LogReport{Lines: lines[cut:], Next: all.Next}, packages)

		var got []string
		for _, l := range slices.Concat(early.Lines, late.Lines) {
			if !slices.Contains(early.Replaced, l.Number) && !slices.Contains(late.Replaced, l.Number) {
				got = append(got, l.Text)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("cut after %d lines:\n got %q\nwant %q", cut, got, want)
		}
	}
}
