package runner

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// searchCaveats returns the caveats of a search that held, except for updates that never succeeded.
func (r *Result) searchCaveats() Summary {
	s := r.fsmGaps
	if len(r.leftOut) > 0 {
		s = s.But("no message can call %s", strings.Join(r.leftOut, ", "))
	}

	changedAnswer := func(f *Failure) bool {
		return f.Problem == sequence.ProblemState && !f.isRefusal() && !f.isChangedField()
	}
	if slices.ContainsFunc(r.Warnings, changedAnswer) {
		s = s.But("an upgrade changed the answer of a query")
	} else if slices.ContainsFunc(r.Warnings, (*Failure).isChangedField) {
		s = s.But("an upgrade changed the state")
	}
	if slices.ContainsFunc(r.Warnings, (*Failure).isRefusal) {
		s = s.But("an upgrade was refused")
	}

	s = s.And(r.warningCaveats(sequence.ProblemSlowProperty, "was too slow in some states"))
	for _, c := range r.Canisters {
		for _, p := range c.Properties {
			if p.outOfTime {
				s = s.But("%s was not judged at the end of the simulated clock", wording.Method(c.Name+"."+p.Name))
			}
		}
	}

	if c := r.CorpusFiles; c.NotRunnable > 0 {
		s = s.But("%d of %d files of the corpus could not be run", c.NotRunnable, c.Total)
	}
	if c := r.CorpusFiles; c.NotReached > 0 {
		s = s.But("the checks did not finish %d of %d files of the corpus", c.NotReached, c.Total)
	}

	s = s.And(r.warningCaveats(sequence.ProblemRefusedValue, "fails with a value that an unmarshaler refuses"),
		r.warningCaveats(sequence.ProblemNativeOnly, "failed in the native search only"), r.UncheckedTests())

	if len(r.uncalled) > 0 {
		s = s.But("no call of %s was generated", wording.Join(r.uncalled, " or "))
	}
	if len(r.unknownCommands) > 0 {
		s = s.But("%s got random bytes for commands", wording.Join(r.unknownCommands, ", "))
	}
	if len(r.onlyGiven) > 0 {
		s = s.But("only your own commands succeeded in %s", wording.Join(r.onlyGiven, ", "))
	}
	return s
}

// warningCaveats returns a caveat for each warning of a problem: its subject, followed by predicate.
func (r *Result) warningCaveats(p sequence.Problem, predicate string) (s Summary) {
	for _, f := range r.Warnings {
		if f.Problem == p {
			s = s.But("%s %s", f.SubjectWording(), predicate)
		}
	}
	return s
}

// isRefusal reports whether f is the warning of a refused upgrade.
func (f *Failure) isRefusal() bool {
	return f.Problem == sequence.ProblemState && strings.HasPrefix(f.Reason, refusedReason)
}

// addNotes adds the notes about what was not called, upgraded or judged in each canister.
func (t *Target) addNotes(r *Result, guided bool) {
	note := func(format string, args ...any) { r.addNote(wording.Format(format, args...)) }
	for i, c := range r.Canisters {
		for _, ignored := range c.Ignored {
			note("%s is not a property: %s.", wording.Method(c.Name+"."+ignored.Method), ignored.Why)
		}
		a := t.Apps[i]
		if clause := a.BrokenGettersNote(); clause != "" {
			note("%s.", clause)
		}
		t.noteDoubtfulGetters(r, a)
		for _, name := range a.Last.uncallable {
			note("%s was not called: no argument of its types can be generated.",
				wording.Method(sequence.MethodText(c.Name, name)))
		}

		if a.First == a.Last && slices.ContainsFunc(r.Violations, func(f *Failure) bool {
			return f.Problem == sequence.ProblemUpgrade && f.Canister == c.Name && refusesMigration(f.Reason)
		}) {
			note("%s was upgraded to itself. If it has a migration, give the older release with --upgrade-from.",
				c.Name)
		}
		if reasons := c.Upgrades.notCompared; reasons != "" {
			note("The state of %s was not compared in full across upgrades (%s).", c.Name, reasons)
		}
		if field := c.Upgrades.inHook; field != "" {
			note("An upgrade of %s changed %s. That is inside a hook, so it was not judged.", c.Name, field)
		}

		// The remaining notes are about the gaps of a search that has found nothing.
		if len(r.Violations) > 0 || r.Replays != nil {
			continue
		}
		switch u := c.Upgrades; {
		case t.SkipsUpgrades(a) && a.First == a.Last:
		case u.Calls == 0 && a.lacksUpgradeArg():
			note("%s was not upgraded: give its argument with --upgrade-arg.", c.Name)
		case u.Calls == 0:
			note("%s was not upgraded.", c.Name)
		case u.Succeeded == 0:
			note("No upgrade of %s succeeded: %s", c.Name, wording.Answer(u.Why))
		case u.Succeeded < u.Calls && refusesMigration(u.Why):
			note("%s cannot be upgraded to itself, which is usual for a release with a migration.", c.Name)
		}

		if i := slices.IndexFunc(a.Last.Methods, (*Method).hasGuessedArgs); i >= 0 && a.Interface == nil {
			note("%s has no Candid interface, so its arguments were guessed. Give one with --did.", c.Name)
		} else if i >= 0 {
			note("The Candid interface of %s lacks %s, so its arguments were guessed.", c.Name, a.Last.Methods[i].Name)
		}
		if c.Edges == 0 && guided && slices.ContainsFunc(c.Methods, NamedCounts.called) {
			note("%s ran without guidance: it has no memory, or is too large for probes.", c.Name)
		}

		for _, p := range c.Properties {
			title := wording.Method(c.Name + "." + p.Name)
			if p.outOfTime {
				note("%s was not judged in some sequences: a timer %s.", title, outOfTime)
			}
			if p.slow {
				note("%s was too slow to answer in some states, which were not judged (%d of %d checks).", title,
					p.Unknown, p.Unknown+p.Calls)
			} else if p.Calls > 0 && p.Unknown > p.Calls/100 {
				note("%s had no answer in %d of %d checks.", title, p.Unknown, p.Unknown+p.Calls)
			}
		}
	}

	declined := func(m NamedCounts) bool { return m.guessedRefusals > 0 }
	if len(r.Violations) == 0 && r.Replays == nil && slices.ContainsFunc(r.NeverSucceeded(), declined) {
		note("Replies such as false, null and error messages were taken for refusals. That is a guess.")
	}
	if r.CutShort > 0 && len(r.Violations) == 0 {
		note("The search undid %s for being slow.", display.Count(r.CutShort, "execution"))
	}
}

// hasGuessedArgs reports whether the search generates the arguments of m without knowing their types.
func (m *Method) hasGuessedArgs() bool { return !m.Described && len(m.Args) == 0 }
