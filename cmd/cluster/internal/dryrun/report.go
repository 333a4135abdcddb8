package dryrun

import (
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// Report describes a rehearsal.
type Report struct {
	Name string `json:"name"`
	// Round is the newest round in the copied state.
	Round uint64 `json:"round"`
	// Verdict is Succeeds, Refused, Breaks or Undecided. A changed answer counts as Breaks only under
	// Config.FailOnAnswers. Undecided means that the upgrade has succeeded, but not all its effects are known, or an
	// added field may be the cause of a new panic.
	Verdict verdict.Verdict `json:"verdict"`
	// Refusal says why the upgrade has failed.
	Refusal string `json:"refusal,omitempty"`
	// Risks has the leader's reasons to refuse it. The rest of the report describes the upgrade if they are accepted.
	Risks []preflight.Finding `json:"risks,omitempty"`
	// Guard sums up the findings of the upgrade's guard, if that has run. If it has refused the upgrade, the rest of
	// the report describes the upgrade without it.
	Guard string `json:"guard,omitempty"`
	// Warnings has the edits that the new version could not judge, the invariants that a guard only warns of, the
	// changes that would make clients' calls fail, and accepted breaks of clients or lack of memory. They do not affect
	// the verdict.
	Warnings []string `json:"warnings,omitempty"`
	// Fuel is what the upgrade has used of MaxFuel.
	Fuel    uint64 `json:"fuel"`
	MaxFuel uint64 `json:"max_fuel"`

	// Changes lists the fields that differ after the upgrade, and More counts further ones.
	Changes []gostate.Change `json:"changes"`
	More    uint64           `json:"more,omitempty"`
	// Fields has all changes, grouped by field.
	Fields []gostate.Group `json:"fields"`
	// Overridden has the new settings that give way to saved values. Unset has the added fields that stay zero,
	// although New fills them. NewNotCompared says why there may be more of both.
	Overridden     []Setting `json:"overridden,omitempty"`
	Unset          []Setting `json:"unset,omitempty"`
	NewNotCompared string    `json:"new_not_compared,omitempty"`

	// Queries has the queries of both versions. If there are none, NotAsked says why.
	Queries  []Method `json:"queries"`
	NotAsked string   `json:"not_asked,omitempty"`
	// Repeats is how often the upgrade was repeated with other random numbers, to confirm the changed answers.
	Repeats int `json:"repeats,omitempty"`
	// Updates are tried only if a nested struct has a new field.
	Updates []Method `json:"updates,omitempty"`

	// Properties are those of the new version.
	Properties []Property `json:"properties"`
	// NotCompared has the reasons why the upgrade may have further effects.
	NotCompared []string `json:"not_compared,omitempty"`
}

// Setting is a value that the new version's New makes, and that the upgraded state lacks.
type Setting struct {
	Path string `json:"path"`
	// New is the value from New, and Kept that after the upgrade. Each is "" if there is no such entry, and "…" if it
	// has text or bytes, which may be a secret.
	New  string `json:"new,omitempty"`
	Kept string `json:"kept,omitempty"`
}

// Method describes the calls of one method before and after the upgrade.
type Method struct {
	// Name is that in the source.
	Name string `json:"name"`
	// Calls is the number of arguments that both versions got. Of these, Changed have another answer, Panics have a
	// new panic, and Random have an answer that depends on chance.
	Calls   int `json:"calls"`
	Changed int `json:"changed,omitempty"`
	Panics  int `json:"panics,omitempty"`
	Random  int `json:"random,omitempty"`
	// Examples has the first new panics, and then the first changed answers.
	Examples []Answer `json:"examples,omitempty"`
	// Gaps say what was not asked or not compared.
	Gaps []string `json:"gaps,omitempty"`
	// Suspect is set if an added field that stays zero may be the cause of a new panic.
	Suspect bool `json:"suspect,omitempty"`
}

// Answer is the first difference between two answers to one call.
type Answer struct {
	Call string `json:"call"`
	// Path leads to the part that differs, and is "" for the whole answer.
	Path   string `json:"path,omitempty"`
	Before string `json:"a,omitempty"` // "" for an update
	After  string `json:"b"`
}

// Suspects returns the names of the methods that are Suspect.
func (r *Report) Suspects() (names []string) {
	for _, m := range slices.Concat(r.Updates, r.Queries) {
		if m.Suspect {
			names = append(names, m.Name)
		}
	}
	return names
}

// Property is a property's verdict before and after the upgrade: "holds", "fails" or "unknown".
type Property struct {
	// Name is that in the source, for a Go package.
	Name string `json:"name"`
	// Before is "" if the old version lacks the property.
	Before string `json:"before,omitempty"`
	After  string `json:"after"`
	// Reason continues a sentence that begins with the name, unless the property holds afterwards.
	Reason string `json:"reason,omitempty"`

	// isGuarded is set for an invariant of an upgrade with a guard.
	isGuarded bool
}

// IsNewlyFalse reports whether the property is false after the upgrade, and was not known to be false before. Under a
// guard, it must have had an answer or be new, as the replicas would have it.
func (p Property) IsNewlyFalse() bool {
	isExcused := p.Before == "fails" || (p.isGuarded && p.Before == "unknown")
	return p.After == "fails" && !isExcused
}

// ChangedAnswers returns the names of the queries that have a changed answer or a new panic.
func (r *Report) ChangedAnswers() (names []string) {
	for _, m := range r.Queries {
		if m.Changed+m.Panics > 0 {
			names = append(names, m.Name)
		}
	}
	return names
}

func (r *Report) decide(failsOnAnswers bool) verdict.Verdict {
	switch {
	case r.Refusal != "", len(r.Risks) > 0:
		return verdict.Refused
	case slices.ContainsFunc(r.Properties, Property.IsNewlyFalse), failsOnAnswers && len(r.ChangedAnswers()) > 0:
		return verdict.Breaks
	case len(r.NotCompared) > 0, len(r.Suspects()) > 0:
		return verdict.Undecided
	}
	return verdict.Succeeds
}
