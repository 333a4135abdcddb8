package runner

import (
	"encoding/binary"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// moduleWith returns a module that has only the section for twins.
func moduleWith(twins metadata.Twins) []byte {
	return moduleOf(map[string]string{metadata.TwinsSection: twins.Encode()})
}

// moduleOf returns a module that has only these custom sections.
func moduleOf(sections map[string]string) []byte {
	wasm := []byte("\x00asm\x01\x00\x00\x00")
	for name, contents := range sections {
		section := append([]byte{byte(len(name))}, name+contents...)
		wasm = append(binary.AppendUvarint(append(wasm, 0), uint64(len(section))), section...)
	}
	return wasm
}

func TestAServerWhoseProposalsFail(t *testing.T) {
	works := Counts{Calls: 9, Succeeded: 9}
	for _, c := range []struct {
		name      string
		change    func(*Target, *Result)
		undecided bool
	}{
		{name: "errors", undecided: true, change: func(*Target, *Result) {}},
		{name: "false", undecided: true,
			change: func(_ *Target, r *Result) { r.Canisters[0].Methods[1].guessedRefusals = 9 }},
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
