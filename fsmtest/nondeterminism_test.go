package fsmtest_test

import (
	"flag"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// seldomMachine stores the first key of a map of two. Go begins with the same key seven times in eight, so most pairs of machines agree.
type seldomMachine struct{ toy }

func (m *seldomMachine) Apply(*raft.Log) any {
	for key := range map[string]bool{"a": true, "b": true} {
		m.state.Data["first"] = key
		m.byValue = map[string]int{key: 1}
		break
	}
	return nil
}

// Rare nondeterminism can show up in any comparison. The report must not blame Restore, Log.Data or a goroutine, and
// its seed must fail again.
func TestRareChanceIsToldAsChance(t *testing.T) {
	longtest.Require(t, "repeats its runs many times")
	seed := flag.Lookup("fsmtest.seed").Value
	defer seed.Set(seed.String())
	if err := seed.Set("1"); err != nil {
		t.Fatal(err)
	}
	for range 8 {
		t.Run("", func(t *testing.T) {
			heard := &recorder{TB: t}
			fsmtest.Run(heard, fsmtest.Options{New: plain[seldomMachine], Command: func(*rand.Rand) []byte { return []byte("pick") }, Commands: 128, Seeds: 1})
			if len(heard.failures) != 1 || !strings.HasPrefix(heard.failures[0], "two machines that applied the same commands differ") {
				t.Errorf("failures: %s", heard.failures)
			}
		})
	}
}
