package metadata

import (
	"encoding/json"

	"github.com/lockstep-raft/lockstep/canister/program"
)

// RetentionSection is the custom section that holds a Retention, in JSON.
const RetentionSection = program.PrivateSection + program.GoMetadata + ":retention"

// Retention says which parts of the user's structs an upgrade keeps, as far as the source shows. Its lists are sorted.
type Retention struct {
	// Version is that of the state, from 1 on. It is 0 for a module without the section.
	Version int `json:"version"`
	// Saved has the names of the untagged fields. It omits their types, which an upgrade may rename.
	Saved []string `json:"saved,omitempty"`
	// Tagged has the fields with the tag lockstep:"-", and Unsavable those that the build warns of, as TYPE.FIELD.
	Tagged    []string `json:"tagged,omitempty"`
	Unsavable []string `json:"unsavable,omitempty"`
	// Hooks has the types that an upgrade may save by their marshalers, which can lose data unnoticed. Each has a hash
	// of the code and the types that those methods use.
	Hooks map[string]string `json:"hooks,omitempty"`
	// Dropped has the names after //lockstep:drop.
	Dropped []string `json:"dropped,omitempty"`
	// Ignored has the package variables under //lockstep:ignore, and Variables the others.
	Variables []string `json:"variables,omitempty"`
	Ignored   []string `json:"ignored,omitempty"`
}

// Encode returns the contents of RetentionSection.
func (r Retention) Encode() string {
	text, _ := json.Marshal(r) // strings and numbers always marshal
	return string(text)
}

// ParseRetention returns the zero Retention for a missing or invalid section.
func ParseRetention(section []byte) (r Retention) {
	if json.Unmarshal(section, &r) != nil {
		return Retention{}
	}
	return r
}
