package dryrun

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gostate"
)

// Verdict is the outcome of a rehearsal.
type Verdict string

const (
	// Succeeds means that the upgrade has succeeded, and the report has all its effects.
	Succeeds Verdict = "succeeds"
	// Refused means that the upgrade has failed, and would leave the program as it is.
	Refused Verdict = "refused"
	// Breaks means that the upgrade has succeeded, and a property is newly false.
	Breaks Verdict = "breaks"
	// Undecided means that the upgrade has succeeded, but not all its effects are known.
	Undecided Verdict = "undecided"
)

// Report describes a rehearsal.
type Report struct {
	Name string `json:"name"`
	// Round is the newest round in the copied state.
	Round   uint64  `json:"round"`
	Verdict Verdict `json:"verdict"`
	// Refusal says why the upgrade has failed.
	Refusal string `json:"refusal,omitempty"`
	// Fuel is what the upgrade has used of MaxFuel.
	Fuel    uint64 `json:"fuel"`
	MaxFuel uint64 `json:"max_fuel"`

	// Changes lists the fields that differ after the upgrade, and More counts further ones.
	Changes []gostate.Change `json:"changes"`
	More    uint64           `json:"more,omitempty"`
	// Properties are those of the new version.
	Properties []Property `json:"properties"`
	// NotCompared has the reasons why the upgrade may have further effects.
	NotCompared []string `json:"not_compared,omitempty"`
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
}

// IsNewlyFalse reports whether the property is false after the upgrade, and was not known to be false before.
func (p Property) IsNewlyFalse() bool { return p.After == "fails" && p.Before != "fails" }

func (r *Report) decide() Verdict {
	switch {
	case r.Refusal != "":
		return Refused
	case slices.ContainsFunc(r.Properties, Property.IsNewlyFalse):
		return Breaks
	case len(r.NotCompared) > 0:
		return Undecided
	}
	return Succeeds
}
