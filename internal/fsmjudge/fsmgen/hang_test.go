package fsmgen

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmprogram"
	"github.com/lockstep-raft/lockstep/internal/goprogram/command"
	"github.com/lockstep-raft/lockstep/internal/goprogram/hints"
)

// runHanging generates logs for a machine with a lock, whose kinds behave as their names say. It returns the number of
// hangs, and the kinds that have succeeded in the second half of the logs.
func runHanging(t *testing.T, seed uint64, logs int, behaviors map[string]int) (hangs int, working map[string]bool) {
	m := &command.Method{}
	for _, behavior := range []string{"works", "waits", "refuses-locked", "succeeds-locked"} {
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
			case isLocked || behavior == "waits":
				effect = fsmprogram.Hung
				hangs++
			case behavior == "refuses-locked":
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
