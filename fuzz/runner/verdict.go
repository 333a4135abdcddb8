package runner

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// This file turns the counts of a search or a replay into its verdict. A confirmed failure is a violation. Otherwise
// the result is undecided if too little was judged, and else it holds, with a caveat for each gap.
//
// These counters of a method (Counts, NamedCounts) decide whether it was tested:
//
//	Succeeded      users' calls that were not rejected, did not trap, and did not reply with a refusal
//	Served         calls from other canisters that got a reply without an error
//	Passed()       Succeeded, plus the calls whose reply only looks like a refusal, such as false
//	invalidPassed  the part of Passed that had invalid bytes or an unknown kind of command

// Summarize adds the counts, the notes and the verdict to a result. guided is set if the search has used coverage, and
// a canister that ran without it then gets a note.
func (t *Target) Summarize(r *Result, total *Stats, coverage Coverage, guided bool) {
	r.Faults = total.faults
	r.Terms = t.Terms()
	for _, a := range t.Apps {
		needsAllKinds := t.Config.FailOn.Has(sequence.ProblemNeverSucceeded)
		r.Canisters = append(r.Canisters, a.result(total, coverage, needsAllKinds))
		for _, name := range a.LeftOut {
			r.leftOut = append(r.leftOut, a.Name+"."+name)
		}
		t.addFSMGaps(r, a)
		r.Accepted = append(r.Accepted, a.Accepted)
		if r.Replays == nil {
			a.addUnknownCommands(r, total)
			t.addUncalledPair(r, a)
			t.addUncalledForGoValues(r, a)
			a.addEntryNotes(r, &r.Canisters[len(r.Canisters)-1])
		}
	}

	// JSON must have empty lists, and not null.
	if r.Violations == nil {
		r.Violations = []*Failure{}
	}
	if r.Warnings == nil {
		r.Warnings = []*Failure{}
	}

	for _, note := range r.UnitTestNotes() {
		r.addNote(note)
	}
	t.addNotes(r, guided)

	t.Decide(r)

	// If New returns the server around a raft.FSM, the search has tested that server in place of the machine
	// (server.go). The outline then shows the user how to write a lockstepFSM, which creates the machine itself.
	if !r.Interrupted {
		_, r.Outline = t.mistakenServer(r, updatesPanic, t.proposalsFail)
	}
	if total.missingFunction != "" && r.Verdict != verdict.Violation {
		r.Conclude(verdict.Undecided, Say("%s", total.missingFunction))
	}
}

// addUncalledPair notes that the search has left out the Snapshot and Restore of a, although clients can call them.
func (t *Target) addUncalledPair(r *Result, a *App) {
	hasPair := len(a.SnapshotPair) > 0 && a.FSM == nil
	if !hasPair || len(t.Config.Calls) > 0 || t.FailsOn(a.Name, sequence.ProblemSnapshots) {
		return
	}

	var names []wording.Text
	for _, export := range a.SnapshotPair {
		names = append(names, wording.Method(sequence.MethodText(a.Name, export)))
	}
	r.uncalled = append(r.uncalled, names...)
	r.addNote(wording.Format("To test %s, give the package's directory without --data, or name the calls with --call "+
		"and --query.", wording.Join(names, " and ")))
}

// addUncalledForGoValues notes that the search has left out the methods of a that expect Go values in an interface.
func (t *Target) addUncalledForGoValues(r *Result, a *App) {
	if len(t.Config.Calls) > 0 {
		return
	}

	for _, export := range a.NeedGoValues {
		name := wording.Method(sequence.MethodText(a.Name, export))
		r.uncalled = append(r.uncalled, name)
		r.addNote(wording.Format("%s seems to expect Go types in an interface, which JSON cannot make. If clients "+
			"call it, name the calls with --call and --query. If not, write //lockstep:ignore above it.", name))
	}
}

// result returns the counts and the coverage of a. needsAllKinds is set if every kind of command must succeed for a
// pass.
func (a *App) result(total *Stats, coverage Coverage, needsAllKinds bool) CanisterResult {
	c := CanisterResult{Name: a.Name, Principal: a.principal(), Ignored: a.Last.ignored, FSM: a.FSM,
		moduleFlags: a.ModuleFlags,
		Upgrades:    total.Centers[a.upgradeCenter],
		Functions:   coverage.functions(a.Hash), Properties: []NamedCounts{}, Methods: []NamedCounts{}}
	for _, p := range a.Last.properties() {
		c.Properties = append(c.Properties, a.countsOf(p, total))
	}
	for _, m := range a.Last.Methods {
		if m.form == nil {
			n := a.countsOf(m, total)
			a.useBranches(m, &n, total, needsAllKinds)
			c.Methods = append(c.Methods, n)
		}
	}

	if m := coverage[a.Hash]; m != nil {
		_, c.Go = m.Module.Program.Metadata(gobuild.Metadata)
	}
	c.addSource(a.Source)
	for _, f := range c.Functions {
		c.Taken, c.Edges = c.Taken+f.Taken, c.Edges+f.Edges
	}
	c.Upgrades.Why = display.OneLine(display.Shortened(c.Upgrades.Why))
	return c
}

// NeverSucceeded returns the methods of which no call by a user or a canister has succeeded, updates first, beginning
// with the one that the others wait for. Their names are CANISTER.METHOD.
func (r *Result) NeverSucceeded() []NamedCounts {
	var updates, queries []NamedCounts
	for _, c := range r.Canisters {
		for _, m := range c.Methods {
			switch m.Name = display.OneLine(sequence.MethodText(c.Name, m.Name)); {
			case m.Succeeded+m.Served > 0:
				for _, kind := range m.failingCommands() {
					kind.Name = m.Name + " with " + display.OneLine(kind.Name)
					updates = append(updates, kind)
				}
			case m.Query:
				queries = append(queries, m)
			default:
				updates = append(updates, m)
			}
		}
	}

	all := append(updates, queries...)
	if i := obstacle(all); i > 0 {
		return slices.Concat(all[i:i+1], all[:i], all[i+1:])
	}
	return all
}

// failingUpdates returns a clause such as "2 of 9 updates never succeeded". It returns "" if all did, and for a replay,
// which is not meant to call every method.
func (r *Result) failingUpdates() string {
	var all, never uint64
	for _, c := range r.Canisters {
		for _, m := range c.Methods {
			if m.Query {
				continue
			}
			if all++; m.Succeeded+m.Served == 0 {
				never++
			}
		}
	}
	if never == 0 || r.Replays != nil {
		return r.failingCommands()
	}
	return fmt.Sprintf("%d of %s never succeeded", never, display.Count(all, "update")) +
		prefixIfAny(", and ", r.failingCommands())
}

// failingAdvice returns failing, which is a clause about updates that never succeeded, followed by their likely cause
// or else their commonest error, and by advice.
func (r *Result) failingAdvice(failing string) Summary {
	s := Say("%s", failing)
	methods := r.NeverSucceeded()
	if i := obstacle(methods); i >= 0 {
		m := methods[i]
		s = s.Then("The likely obstacle is %s (%s)", wording.Titled(m.Name), wording.Answer(m.refusal.text))
		return s.Then("%s", r.argumentsAdvice(m.Name))
	}

	var commonest ErrorCount
	var method string
	for _, m := range methods {
		if !m.Query && len(m.Errors) > 0 && m.Errors[0].Calls > commonest.Calls {
			commonest, method = m.Errors[0], m.Name
		}
	}
	if method != "" {
		s = Say("%s, most often %s (%s)", failing, wording.Titled(method), wording.Answer(commonest.Text))
		return s.Then("%s", r.argumentsAdvice(method))
	}

	// With byBranch, the kinds of command are the branches of a raft.FSM's Apply, and not inferred forms. The search
	// may be unable to generate an entry for such a branch, so it needs recorded entries.
	for _, c := range r.Canisters {
		if apply := c.applyCounts(); apply != nil && apply.byBranch {
			return s.Then("%s", c.recordingAdvice())
		}
	}
	return s.Then("Search for longer, or name the calls with --call")
}

func (n NamedCounts) called() bool { return n.Calls > 0 }

// Decide sets the verdict of r. It may be called again after violations were added.
func (t *Target) Decide(r *Result) {
	if i := slices.IndexFunc(r.Violations, func(f *Failure) bool { return f.Confirmed }); i >= 0 {
		r.ConcludeViolation(r.Violations[i])
	} else if reason := t.undecided(r); reason != nil {
		r.Conclude(verdict.Undecided, reason)
	} else {
		r.Conclude(verdict.Held, r.heldSummary())
	}
}

// extendPass adds sentences to the summary of a result that held. If the result has modules, the caller must already
// have stored the sentences in r: that summary has a fixed order, so it is built anew from r.
func (r *Result) extendPass(sentences Summary) {
	if r.Verdict == verdict.Held && r.WithoutModule {
		r.Conclude(verdict.Held, r.Clauses.And(sentences))
	} else if r.Verdict == verdict.Held {
		r.Conclude(verdict.Held, r.heldSummary())
	}
}

func (r *Result) heldSummary() Summary {
	if failing := r.failingUpdates(); failing != "" {
		return r.held(r.failingAdvice(failing).As(Caveat))
	}
	return r.held(nil)
}

// held returns the summary of a result with modules that held. failing has the caveat about updates that never
// succeeded, and may be empty. It follows the other caveats.
func (r *Result) held(failing Summary) Summary {
	work, caveats := display.Count(r.Steps, "step"), r.searchCaveats().And(failing)
	if r.Replays != nil {
		work, caveats = display.Count(uint64(len(r.Replays)), "replayed sequence"), r.replayCaveats()
	}

	properties := uint64(0)
	for _, c := range r.Canisters {
		properties += uint64(len(c.Properties))
	}
	testsUpgrades := func(c CanisterResult) bool { return c.FSM == nil || c.Upgrades.Calls > 0 }
	passed := "no check failed"
	if properties > 0 {
		passed = display.Count(properties, "property") + " held"
	} else if slices.ContainsFunc(r.Canisters, testsUpgrades) {
		passed = "no upgrade failed"
	}

	s := Say("%s in %s", passed, work).And(caveats, r.upgradeSentences(), r.twinSentences)
	if r.twinSentences == nil && properties == 0 {
		s = s.Then("The application was not judged: it has no property")
	}
	return s.And(r.nativeRunSentences, r.acceptedSentence)
}

// Headline is like Wording, but for a reader at a terminal. It names the updates that never succeeded before the good
// news, since the code behind them was not tested. Wording cannot, since scripts match its beginning.
func (r *Result) Headline() wording.Text {
	if failing := r.failingUpdates(); failing != "" && r.Verdict == verdict.Held && !r.WithoutModule {
		return r.failingAdvice(failing).Then("Otherwise %s", r.held(nil).Wording()).Wording()
	}
	return r.Wording()
}

// undecided returns the reason why the result r, which has no confirmed violation, cannot count as a pass. It returns
// nothing if it can.
func (t *Target) undecided(r *Result) Summary {
	if len(r.Violations) > 0 {
		return Say("%s, but a new machine without probes did not repeat it", r.Violations[0].Wording())
	}
	if i := slices.IndexFunc(r.Replays, func(p Replay) bool { return p.OutOfTime }); i >= 0 {
		return Say("%s %s", r.Replays[i].File, outOfTime)
	}

	var updates, succeeded, invalid, upgrades, properties uint64
	var unanswered []wording.Text
	slow := false
	for _, c := range r.Canisters {
		upgrades, properties = upgrades+c.Upgrades.Succeeded, properties+uint64(len(c.Properties))
		for _, m := range c.Methods {
			if !m.Query {
				updates++
				succeeded += m.Passed()
				invalid += m.invalidPassed
			}
		}
		for _, p := range c.Properties {
			if p.unsetField != "" {
				return Say("%s panics: %s", wording.Method(c.Name+"."+p.Name), metadata.UnsetCaveat(p.unsetField))
			}
			if p.Calls == 0 || p.Unknown > p.Calls {
				unanswered = append(unanswered, wording.Method(c.Name+"."+p.Name))
				slow = slow || p.slow
			}
		}
	}

	// A program that ticks has a timer or a heartbeat, so it can be tested even if it has no update method.
	ticks := slices.ContainsFunc(t.Apps, func(a *App) bool { return a.Ticks })
	steps := display.Count(r.Steps, "step")
	onlyInvalid := r.Replays == nil && succeeded > 0 && succeeded == invalid // a program may skip what it does not know
	panickingServer, _ := t.mistakenServer(r, updatesPanic)
	refusingServer, _ := t.mistakenServer(r, t.proposalsFail)
	incomplete := slices.IndexFunc(r.Replays, func(p Replay) bool { return p.missingMethod != "" })

	// The first reason that applies is reported.
	switch {
	case r.Interrupted:
		return Say("interrupted after %s without a violation", steps)
	case r.tooFewKinds() != nil:
		return r.tooFewKinds()
	case panickingServer != nil:
		return Say("%s", panickingServer)
	case r.Replays == nil && succeeded == 0 && (updates > 0 || !ticks):
		return r.undecidedAdvice("no update succeeded in " + steps)
	case onlyInvalid && len(r.unknownCommands) > 0 && r.failingCommands() == "":
		return Say("no command was decoded in %s: %s got random bytes, and their contents had no effect",
			steps, wording.Join(r.unknownCommands, ", ")).Then("Give commands with --call or --workload")
	case onlyInvalid:
		return r.failingAdvice("no kind of command succeeded in " + steps)
	case incomplete >= 0:
		p := r.Replays[incomplete]
		return Say("%s %s", p.File, callsMissing(p.missingMethod)).
			Then("Correct the name, or mark the method //lockstep:query")
	case slices.ContainsFunc(r.Replays, func(p Replay) bool { return p.Steps > 0 && p.Skipped == p.Steps }):
		return Say("no step of a sequence applied")
	case len(unanswered) > 0 && slow:
		return Say("%s seldom or never answered: too slow", wording.Join(unanswered, ", "))
	case len(unanswered) > 0:
		return Say("%s seldom or never answered: a canister was not running, or the application never "+
			"came to rest", wording.Join(unanswered, ", "))
	case t.unjudgedFSM(r) != nil:
		return t.unjudgedFSM(r)
	case r.Replays == nil && properties == 0 && upgrades == 0 && !t.Config.judgesCalls() && !t.Config.RequiresTwins():
		return Say("nothing was judged: the application has no property, and no upgrade succeeded")
	case r.Replays == nil && t.Config.FailOn.Has(sequence.ProblemState) &&
		!slices.ContainsFunc(r.Canisters, func(c CanisterResult) bool { return c.Upgrades.compared }):
		return Say(
			"--fail-on state judged nothing: no query was asked before and after an upgrade to the same module, " +
				"except those that use random numbers")
	case t.Config.FailOn.Has(sequence.ProblemNeverSucceeded) && r.failingUpdates() != "":
		return r.undecidedAdvice(r.failingUpdates() + " in " + steps)
	case refusingServer != nil:
		return Say("%s", refusingServer)
	case r.UnconfirmedProperty() != nil:
		return r.UnconfirmedProperty()
	}
	return t.unjudgedState(r)
}

// unjudgedState returns the reason why properties were left unchecked: a query gave no answer at the end of a replay,
// or endless calls kept the at_rest_* properties from being checked. It returns nothing if neither did.
func (t *Target) unjudgedState(r *Result) Summary {
	for _, p := range r.Replays {
		var titles []wording.Text
		for _, title := range p.Unanswered {
			titles = append(titles, wording.Method(title))
		}
		if len(titles) > 0 {
			return Say("%s had no answer at the end of %s", wording.Join(titles, ", "), p.File)
		}
	}
	i := slices.IndexFunc(r.Warnings, func(f *Failure) bool { return f.Problem == sequence.ProblemCalls })
	if i >= 0 && slices.ContainsFunc(t.Apps, func(a *App) bool { return len(a.Last.atRest) > 0 }) {
		return Say("%s, so the properties at rest could not be judged", r.Warnings[i].Wording())
	}
	return nil
}
