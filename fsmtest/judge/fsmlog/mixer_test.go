package fsmlog_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// logOf returns a log as a careless test records it: all entries have the index 0.
func logOf(commands ...string) (log fsmlog.Log) {
	for _, c := range commands {
		log.Entries = append(log.Entries, fsmlog.Entry{Data: []byte(c)})
	}
	return log
}

func newMixer() *fsmlog.Mixer {
	var in fsmlog.Inputs
	in.AddGiven(logOf("put a", "put b", "hang"))
	in.AddGiven(logOf("delete a"))
	return fsmlog.NewMixer(&in, 0)
}

// mixes returns the scripts of a fixed series of mixes.
func mixes(m *fsmlog.Mixer) (all []check.Script) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		if s, _, ok := m.Mix(random); ok {
			all = append(all, s)
		}
	}
	return all
}

func anyHas(scripts []check.Script, matches func(protocol.Entry) bool) bool {
	return slices.ContainsFunc(scripts, func(s check.Script) bool { return slices.ContainsFunc(s.Entries, matches) })
}

func TestRaftCouldDeliverEachMix(t *testing.T) {
	all := mixes(newMixer())
	if len(all) == 0 {
		t.Fatal("got no mix")
	}
	for _, s := range all {
		for i, e := range s.Entries[1:] {
			if before := s.Entries[i]; e.Index <= before.Index || e.Term < before.Term {
				t.Fatalf("%+v follows %+v", e, before)
			}
		}
	}
}

func TestMixesAvoidWhatHasLostALog(t *testing.T) {
	short := check.Script{Entries: fsmlog.EntriesOf(logOf("put a", "hang"))}
	long := check.Script{Entries: fsmlog.EntriesOf(logOf(strings.Fields(strings.Repeat("put ", 31))...))}
	for name, c := range map[string]struct {
		script   check.Script
		lost     protocol.Entry
		isAtRisk func([]check.Script) bool
	}{
		"an early command": {short, short.Entries[1], func(all []check.Script) bool {
			return anyHas(all, func(e protocol.Entry) bool { return string(e.Data) == "hang" })
		}},
		"a change of members": {short, fsmlog.Configuration(1), func(all []check.Script) bool {
			return anyHas(all, protocol.Entry.IsConfiguration)
		}},
		"a late command": {long, long.Entries[30], func(all []check.Script) bool {
			return slices.ContainsFunc(all, func(s check.Script) bool { return s.Commands() > 20 })
		}},
	} {
		m := newMixer()
		before := c.isAtRisk(mixes(m))
		m.AvoidLoss(c.script, c.lost)
		if after := c.isAtRisk(mixes(m)); !before || after {
			t.Errorf("%s: mixes risk the loss before it: %t, and after it: %t", name, before, after)
		}
	}
}

func TestOnlyAGivenCommandIsRecorded(t *testing.T) {
	given := logOf("tested", "from the corpus")
	given.Entries[1].IsGenerated = true
	in := fsmlog.Inputs{Stale: []fsmlog.Log{logOf("stale")}}
	in.AddGiven(given)

	for data, want := range map[string]bool{"tested": false, "from the corpus": true, "stale": true} {
		if got := in.IsGenerated(protocol.Entry{Data: []byte(data)}); got != want {
			t.Errorf("%q is generated: %t", data, got)
		}
	}
}
