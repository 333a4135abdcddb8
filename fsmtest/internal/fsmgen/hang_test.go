package fsmgen

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// runHanging generates logs for a machine with a lock, whose kinds behave as their names say. It returns the number of
// hangs, and the kinds that have succeeded in the second half of the logs.
func runHanging(t *testing.T, seed uint64, logs int, behaviors map[string]int) (hangs int, working map[string]bool) {
	m := &command.Method{}
	for _, behavior := range []string{"works", "waits", "refuses-or-waits", "refuses-locked", "succeeds-locked"} {
		for i := range behaviors[behavior] {
			m.Forms = append(m.Forms, formOf(fmt.Sprint(behavior, " ", i), "Name", command.String))
		}
	}
	g := Constructor(command.NewEntries(m), &hints.Hints{})(nil)

	working = map[string]bool{}
	for log := range logs {
		if log%50 == 49 {
			g = g.Renewed(nil)
		}
		g.Begin(seed<<32 + uint64(log))

		isLocked, effect := false, fsmprogram.Succeeded
		for index := uint64(1); index <= 20 && effect != fsmprogram.Hung; index++ {
			data, ok := g.Next(time.Unix(1e9, 0))
			if !ok {
				continue
			}
			var r request
			if err := json.Unmarshal(data, &r); err != nil {
				t.Fatal(err)
			}

			effect = fsmprogram.Succeeded
			switch behavior, _, _ := strings.Cut(r.Op, " "); {
			case isLocked || behavior == "waits" || behavior == "refuses-or-waits" && index%3 == 0:
				effect = fsmprogram.Hung
				hangs++
			case strings.HasPrefix(behavior, "refuses"):
				effect = fsmprogram.Rejected
			case behavior == "works" && log >= logs/2:
				working[r.Op] = true
			}
			isLocked = strings.Contains(r.Op, "locked")
			g.Observe(fsmlog.Entry{Index: index, Data: data, IsGenerated: true}, fsmprogram.Observation{Effect: effect})
		}
	}
	return hangs, working
}

func TestHangsCostNoHarmlessKind(t *testing.T) {
	for _, c := range []struct {
		behavior              string
		kinds, logs, maxHangs int
	}{
		{behavior: "waits", kinds: 2, logs: 40, maxHangs: 4},
		{behavior: "waits", kinds: 6, logs: 300, maxHangs: 12},
		{behavior: "refuses-locked", kinds: 2, logs: 40, maxHangs: 4},
		{behavior: "refuses-locked", kinds: 6, logs: 100, maxHangs: 12},
		{behavior: "succeeds-locked", kinds: 2, logs: 40, maxHangs: 4},
	} {
		for seed := range uint64(10) {
			const harmless = 8
			hangs, working := runHanging(t, seed, c.logs, map[string]int{"works": harmless, c.behavior: c.kinds})
			if hangs > c.maxHangs || len(working) != harmless {
				t.Errorf("%+v, seed %d: got %d hangs, and successes of %v", c, seed, hangs, working)
			}
		}
	}
}

func TestManyHangingKindsAreTriedEverMoreRarely(t *testing.T) {
	for seed := range uint64(10) {
		if hangs, _ := runHanging(t, seed, 100, map[string]int{"works": 40, "waits": 40}); hangs > 20 {
			t.Errorf("seed %d: %d of 100 logs have hung", seed, hangs)
		}
	}
}

func TestHangsAreLimitedIfNoKindWorks(t *testing.T) {
	for _, behavior := range []string{"waits", "refuses-or-waits"} {
		for seed := range uint64(10) {
			if hangs, _ := runHanging(t, seed, 100, map[string]int{behavior: 40}); hangs > 8 {
				t.Errorf("%s, seed %d: got %d hangs", behavior, seed, hangs)
			}
		}
	}
}

func TestAnOnlyHarmlessKindIsFound(t *testing.T) {
	for behavior, kinds := range map[string]int{"waits": 7, "refuses-locked": 3} {
		for seed := range uint64(10) {
			if _, working := runHanging(t, seed, 40, map[string]int{"works": 1, behavior: kinds}); len(working) != 1 {
				t.Errorf("%s, seed %d: the harmless kind does not succeed", behavior, seed)
			}
		}
	}
}

// A kind that hangs for only some arguments passes its trial, which does not make the kind before it guilty.
func TestAStrikeEndsWhenItsOutcomeProvesHarmless(t *testing.T) {
	const put, wait = 0, 1
	m := &command.Method{Forms: []*command.Form{
		formOf("put", "Name", command.String), formOf("wait", "Name", command.String)}}
	g := newGenerator(command.NewEntries(m), &hints.Hints{}, nil)
	observe := func(op string, effect fsmprogram.Effect, depth int) {
		g.Observe(fsmlog.Entry{Data: fmt.Appendf(nil, `{"Op":%q,"Name":"a"}`, op), IsGenerated: true},
			fsmprogram.Observation{Effect: effect, Depth: depth})
	}

	for depth := range 2 * maxStrikes {
		g.Begin(0)
		observe("put", fsmprogram.Succeeded, depth)
		observe("wait", fsmprogram.Hung, 0)
		if !g.kinds[wait].isOnTrial || !g.isAllowed(put) {
			t.Fatalf("hang %d: want wait on trial, and put still allowed", depth+1)
		}

		g.Begin(0)
		observe("wait", fsmprogram.Succeeded, 0)
		observe("put", fsmprogram.Succeeded, depth)
		observe("put", fsmprogram.Succeeded, depth)
	}
}
