package runner

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A raft.FSM runs in production behind the user's own Raft, which neither hides nondeterminism nor upgrades a program
// in place. So its defaults differ from those of a program for Lockstep: twins judge it, and it is upgraded only on
// request. This file has those defaults, and the caveats about what was not judged.

// addFSM sets the fields of a that only a raft.FSM needs.
func (t *Target) addFSM(a *App) {
	t.addDispatch(a)
	t.addGivenFlags(a)
	a.Accepted = accept.NewSet(a.FSM.Accepted)

	sections := gostate.CustomSections(a.Wasm)
	a.names = metadata.ParseNames(sections[metadata.NamesSection])
	if twins := metadata.ParseTwins(sections[metadata.TwinsSection]); twins != nil {
		a.ownPackages = twins.Own
		a.serverFields = twins.ServerFields
	}
}

// hasTwinsByDefault reports whether k is a raft.FSM that can have twins. Twins begin with New, so they cannot judge a
// restored state.
func (c *Config) hasTwinsByDefault(k *Canister) bool {
	return c.Restore == nil && gostate.FSMOf(k.Wasm) != nil &&
		gostate.CustomSections(k.Wasm)[metadata.TwinsSection] != nil
}

// checksSnapshotPair reports whether k is an ordinary package whose own Snapshot and Restore a search can judge.
func (c *Config) checksSnapshotPair(k *Canister) bool {
	twins := metadata.ParseTwins(gostate.CustomSections(k.Wasm)[metadata.TwinsSection])
	return c.Restore == nil && twins != nil && twins.Pair && len(twins.Hidden) == 0 && gostate.FSMOf(k.Wasm) == nil
}

// UsesTwins reports whether twins judge at least one canister in a search.
func (c *Config) UsesTwins() bool {
	return c.RequiresTwins() ||
		slices.ContainsFunc(c.Canisters, func(k Canister) bool { return c.checksSnapshotPair(&k) })
}

// RequiresTwins is like UsesTwins, but counts only the checks of Target.Requires.
func (c *Config) RequiresTwins() bool {
	return slices.ContainsFunc(c.FailOn, sequence.Problem.NeedsTwins) ||
		slices.ContainsFunc(c.Canisters, func(k Canister) bool { return c.hasTwinsByDefault(&k) })
}

// FailsOn reports whether the warning p is a violation in a search of the named canister.
func (t *Target) FailsOn(canister string, p sequence.Problem) bool {
	a := t.App(canister)
	return t.Requires(canister, p) || (p == sequence.ProblemSnapshots && a != nil && a.checksSnapshotPair)
}

// Requires is like FailsOn, but holds only for Config.FailOn and the defaults of a raft.FSM, not for the Snapshot and
// Restore of an ordinary package. A required check also judges saved sequences, and cannot pass without having judged
// something. Trying all snapshots of a long file takes too long for a package whose owner has not asked for that.
func (t *Target) Requires(canister string, p sequence.Problem) bool {
	a := t.App(canister)
	return t.Config.FailOn.Has(p) || p.NeedsTwins() && a != nil && a.twinsByDefault
}

// SkipsUpgrades reports whether a search makes no upgrade of a, except the one from an older version.
func (t *Target) SkipsUpgrades(a *App) bool {
	asked := a.UpgradeArg != nil || t.Config.FailOn.Has(sequence.ProblemState)
	return t.Config.Off.Has(sequence.FaultUpgrades) || a.FSM != nil && !asked
}

// twins returns the description of a module that was built for twins. It is empty for any other.
func (a *App) twins() *metadata.Twins {
	return cmp.Or(metadata.ParseTwins(gostate.CustomSections(a.Wasm)[metadata.TwinsSection]), &metadata.Twins{})
}

// addFSMGaps adds caveats to r for the parts of Raft's contract that were not judged, if a is a raft.FSM or its package
// has one.
func (t *Target) addFSMGaps(r *Result, a *App) {
	for _, name := range a.twins().OtherFSMs {
		r.fsmGaps = r.fsmGaps.But("the raft.FSM %s was not tested (func lockstepFSM selects it)", name)
	}
	if a.FSM == nil {
		return
	}

	if gap := t.whyNoTwins(a); gap != nil {
		r.fsmGaps = r.fsmGaps.But("%s", gap)
	}
	r.fsmGaps = r.fsmGaps.And(Clauses(Caveat, a.FSM.Untested...))
}

// whyNoTwins returns a clause for a raft.FSM that twins cannot judge, and nothing for any other canister.
func (t *Target) whyNoTwins(a *App) wording.Text {
	if a.FSM == nil || a.twinsByDefault {
		return nil
	}

	need := "the directory of its source as --module"
	if t.Config.Restore != nil {
		need = "a search without --data"
	} else if a.Source != nil {
		need = "a supported version of Go"
	}
	return wording.Format("neither determinism nor snapshots of %s were judged (that needs %s)", a.Name, need)
}

// unjudgedFSM returns the reason why nothing of a raft.FSM was judged, or nothing if each had some check.
func (t *Target) unjudgedFSM(r *Result) Summary {
	if t.Config.judgesCalls() {
		return nil
	}
	for i, c := range r.Canisters {
		if gap := t.whyNoTwins(t.Apps[i]); gap != nil && len(c.Properties) == 0 && c.Upgrades.Succeeded == 0 {
			return Say("%s, and it has no property", gap)
		}
	}
	return nil
}

// IsMachine reports whether the named canister is a raft.FSM.
func (r *Result) IsMachine(name string) bool {
	isNamed := func(c CanisterResult) bool { return c.Name == name && c.FSM != nil }
	return r.WithoutModule || slices.ContainsFunc(r.Canisters, isNamed)
}

// HasMachine reports whether any canister is a raft.FSM.
func (r *Result) HasMachine() bool {
	return r.WithoutModule || slices.ContainsFunc(r.Canisters, func(c CanisterResult) bool { return c.FSM != nil })
}

// Kinds counts the kinds of command of all updates, and those that have succeeded.
func (r *Result) Kinds() (succeeded, all int) {
	for _, c := range r.Canisters {
		for _, m := range c.Methods {
			if m.Query || !r.WithoutModule && !m.countsKinds() {
				continue
			}
			for _, kind := range m.Commands {
				all++
				if kind.Succeeded > 0 {
					succeeded++
				}
			}
		}
	}
	return succeeded, all
}
