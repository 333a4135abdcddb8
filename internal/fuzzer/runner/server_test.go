package runner

import (
	"encoding/binary"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

// moduleWith returns a module that has only the section for twins.
func moduleWith(twins metadata.Twins) []byte {
	section := append([]byte{byte(len(metadata.TwinsSection))}, metadata.TwinsSection+twins.Encode()...)
	return append(binary.AppendUvarint([]byte("\x00asm\x01\x00\x00\x00\x00"), uint64(len(section))), section...)
}

func TestAServerWhoseProposalsFail(t *testing.T) {
	works := Counts{Calls: 9, Succeeded: 9}
	for _, c := range []struct {
		name      string
		change    func(*Target, *Result)
		undecided bool
	}{
		{name: "errors", undecided: true, change: func(*Target, *Result) {}},
		{name: "false", undecided: true, change: func(_ *Target, r *Result) { r.Canisters[0].Methods[1].declined = 9 }},
		{name: "one succeeds", change: func(_ *Target, r *Result) { r.Canisters[0].Methods[1].Counts = works }},
		{name: "none proposes", change: func(t *Target, _ *Result) {
			t.Apps[0].Wasm = moduleWith(metadata.Twins{OtherFSMs: []string{"adapter"}})
		}},
		{name: "a property", change: func(_ *Target, r *Result) {
			r.Canisters[0].Properties = []NamedCounts{{Counts: works}}
		}},
		{name: "a replay", change: func(_ *Target, r *Result) { r.Replays = []Replay{{}} }},
		{name: "--call", change: func(t *Target, _ *Result) { t.Config.Calls = []workload.Call{{}} }},
		{name: "--fail-on", change: func(t *Target, _ *Result) {
			t.Config.FailOn = append(t.Config.FailOn, sequence.ProblemNondeterminism)
		}},
		{name: "--upgrade-from", change: func(t *Target, _ *Result) {
			t.Config.Canisters = []Canister{{Old: &workload.Module{}}}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := &App{Canister: &Canister{}}
			a.Wasm = moduleWith(metadata.Twins{OtherFSMs: []string{"store"}, Proposers: []string{"put", "delete"},
				Outline: "an outline"})
			target := &Target{Apps: []*App{a}}
			r := &Result{Canisters: []CanisterResult{{Upgrades: works,
				Methods: []NamedCounts{{Name: "set_name", Counts: works}, {Name: "put"}, {Name: "delete"}}}}}
			c.change(target, r)

			_, outline := target.mistakenServer(r, target.proposalsFail)
			if reason := target.undecided(r); (reason != nil) != c.undecided || (outline != "") != c.undecided {
				t.Errorf("got the reason %q and the outline %q", reason, outline)
			}
		})
	}
}
