package fuzz

import (
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// typedTarget has a method with arguments of all kinds of types.
func typedTarget(t testing.TB) testTarget {
	d, err := candid.Parse(`type Tree = variant { leaf : float32; node : record { Tree; Tree } };
		service : { inc : (nat, int8, text, blob, opt principal, vec record { id : nat64; ok : bool }, Tree, float64,
			func () -> (), service {}, reserved, null) -> () }`)
	if err != nil {
		t.Fatal(err)
	}
	app := watModule(t, "my.app", increment, caller("2", "", "", ""),
		`(func (export "canister_update a b.c") (call $ok))`)
	app.Describe(d)
	return newTestTarget(t, testConfig{}, app, watModule(t, "peer", pong))
}

// Generated arguments are valid, and every generated step survives a round trip through text.
func TestStepsSurviveTheirText(t *testing.T) {
	target := typedTarget(t)
	w := newTestWorker(t, target, true)
	w.Ended = nil
	actions := map[sequence.Action]bool{}
	for range 60 {
		if err := w.startSequence(25); err != nil {
			t.Fatal(err)
		}
		steps := sequence.Renumbered(w.Trace.Steps())
		text := target.Format(&sequence.Sequence{Steps: steps}, []string{"two\nlines"})
		s, err := target.Parse("generated", text)
		if err != nil || !slices.EqualFunc(s.Steps, steps, func(a, b sequence.Step) bool { return a.Equal(&b) }) {
			t.Fatalf("%v\n%s", err, text)
		}
		for _, s := range steps {
			if actions[s.Action] = true; s.Method == "inc" {
				if _, err := candid.DecodeAs(s.Arg, target.Apps[0].Last.ByName["inc"].Types, nil); err != nil {
					t.Fatalf("argument %x: %v", s.Arg, err)
				}
			}
		}
	}
	if len(actions) < 10 {
		t.Errorf("only these actions were generated: %v", actions)
	}
}

// testdata/version1.txt stands for version 1 of the format, and has every kind of line.
func TestStoredSequenceReplays(t *testing.T) {
	file, err := os.ReadFile("testdata/version1.txt")
	if err != nil {
		t.Fatal(err)
	}
	windows := "\ufeff" + strings.ReplaceAll(string(file), "\n", " \r\n")
	var wide []byte
	for _, unit := range utf16.Encode([]rune(windows)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	app := watModule(t, "app", caller("2", "", "", ""), increment, `(func (export "canister_heartbeat"))
		(func (export "canister_post_upgrade") (drop (call $timer (i64.const 1))))
		(func (export "canister_global_timer"))
		(func (export "canister_query invariant_few") (call $answer (i32.lt_u (global.get $x) (i32.const 4))))`)
	target := newTestTarget(t, testConfig{}, app, watModule(t, "peer", pong))
	for _, text := range [][]byte{file, []byte(windows), wide} {
		s, err := target.Parse("version1.txt", text)
		if err != nil {
			t.Fatal(err)
		}
		r, err := target.Replay(t.Context(), []*sequence.Sequence{s})
		if err != nil {
			t.Fatal(err)
		}
		if wantVerdict(t, r, verdict.Violation, "invariant_few is false after 22 steps"); r.Replays[0].Skipped != 1 {
			t.Errorf("%d steps did not apply, want 1", r.Replays[0].Skipped)
		}
	}
}

// A corrupt file is refused or replays. It never panics.
func TestDamagedSequences(t *testing.T) {
	file, err := os.ReadFile("testdata/version1.txt")
	if err != nil {
		t.Fatal(err)
	}
	target := newTestTarget(t, testConfig{}, watModule(t, "app", caller("2", "", "", ""), increment),
		watModule(t, "peer", pong))
	w, random, accepted := newTestWorker(t, target, true), rand.New(rand.NewPCG(3, 4)), 0
	w.Ended = nil
	for range 2000 {
		at, from := random.IntN(len(file)), random.IntN(len(file))
		text := slices.Concat(file[:at], file[from:min(len(file), from+random.IntN(12))],
			file[min(len(file), at+random.IntN(12)):])
		if s, err := target.Parse("f", text); err == nil {
			if accepted++; w.replaySeed(s.Steps) != nil {
				t.Fatalf("this does not replay:\n%s", text)
			}
		}
	}
	if accepted < 50 {
		t.Errorf("only %d files were accepted", accepted)
	}
}
