package gobuild

import (
	"go/types"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/internal/infer"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// Hints returns the values from the source that help the native judge to generate log entries: constants, regular
// expressions and samples. A sample is a valid text for a parser that Apply reaches, such as "1m30s" for
// time.ParseDuration. The hints for the fields of a command are in Commands.
func (in *Inspection) Hints() *hints.Hints {
	// There is no module, so the hints are loaded from the sections that a program without methods would have. The
	// first holds the source's regular expressions and enumerations, and the second its integer and string constants.
	sections := map[string]string{
		hints.Metadata:    hintsSection(&in.source.classifier, &program{}),
		constantsMetadata: constantsSection(in.source.Code),
	}
	h := hints.Load(func(name string) []byte { return []byte(sections[name]) }, new(candid.Description))

	var roots []*types.Func
	for _, m := range in.Appliers {
		roots = append(roots, m.Apply, m.ApplyBatch)
	}
	h.Samples = infer.Samples(in.Source.Code, in.Source.Reach(roots...))
	return &h
}
