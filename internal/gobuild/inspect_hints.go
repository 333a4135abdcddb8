package gobuild

import (
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/goprogram/hints"
)

// Hints returns the constants and the patterns in the source. The hints for the fields of a command are in its form.
func (in *Inspection) Hints() *hints.Hints {
	sections := map[string]string{
		hints.Metadata:    in.source.hints(&program{}),
		constantsMetadata: in.source.constantsSection(),
	}
	return new(hints.Load(func(name string) []byte { return []byte(sections[name]) }, new(candid.Description)))
}
