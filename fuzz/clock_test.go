package fuzz

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

func TestTheEndOfTheClockIsNoViolation(t *testing.T) {
	const (
		year    = 365 * 24 * time.Hour
		fill    = "user1 calls app.fill"
		empties = "(global.set $y (i32.const 0))"
		// almostAll ends half an hour before the clock does.
		almostAll = "wait 1525247h30m"
	)
	for _, tc := range []struct {
		name   string
		period time.Duration
		timer  string
		lines  []string
		want   verdict.Verdict
		text   string
	}{
		{"in time", time.Hour, empties, []string{fill}, verdict.Held, ""},
		{"a wait passes it", time.Hour, empties, []string{"wait 2500000h", "rest", fill, "rest"},
			verdict.Undecided, "2200"},
		{"just before it", time.Minute, empties, []string{almostAll, "rest", fill}, verdict.Held, ""},
		{"a timer lies behind it", time.Hour, empties, []string{almostAll, "rest", fill}, verdict.Undecided, "2200"},
		{"a rest runs into it", time.Second, "", []string{almostAll, fill}, verdict.Undecided, "2200"},
		{"a rare timer never helps", year, "", []string{fill}, verdict.Violation, "is false"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			app := watModule(t, "app", allSettled, fmt.Sprintf(`
				(func $again (export "canister_init") (drop (call $timer (i64.add (call $time) (i64.const %d)))))
				(func (export "canister_global_timer") %s (call $again))
				(func (export "canister_update fill") (global.set $y (i32.const 1)) (call $ok))`, tc.period, tc.timer))
			wantVerdict(t, replayedText(t, newTestTarget(t, testConfig{}, app), tc.lines...), tc.want, tc.text)
		})
	}
}

// Only a timer in the year 2223 would settle this program.
func TestSearchNamesAPropertyThatRanOutOfTime(t *testing.T) {
	app := watModule(t, "app", allSettled, `
		(func (export "canister_global_timer") (global.set $y (i32.const 0)))
		(func (export "canister_update fill")
			(drop (call $timer (i64.const 8000000000000000000))) (global.set $y (i32.const 1)) (call $ok))`)
	wantVerdict(t, searched(t, testConfig{Steps: 1000}, app), verdict.Held,
		"not judged at the end of the simulated clock")
}
