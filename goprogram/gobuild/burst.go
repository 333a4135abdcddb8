package gobuild

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// burstFile returns the file of the main package that exports metadata.BurstExport. Through that export, a search runs
// many updates in one transaction, and checks the properties between them.
func burstFile(p *program, guestPath string) []byte {
	// Package guest identifies a method by its index in p.methods.
	var updates strings.Builder
	var invariants, atRest []int
	for i, m := range p.methods {
		switch {
		case m.kind == update:
			fmt.Fprintf(&updates, "\t\t{Step: %#x, Method: %d},\n", metadata.BurstUpdate(m.name), i)
		case m.kind == property && strings.HasPrefix(m.name, "at_rest_"):
			atRest = append(atRest, i)
		case m.kind == property:
			invariants = append(invariants, i)
		}
	}

	return fmt.Appendf(nil, burstTemplate, LanguageVersion, guestPath, &updates, invariants, atRest,
		metadata.BurstExport, metadata.BurstInvariants, metadata.BurstAtRest)
}

const burstTemplate = `%spackage main

import %q

var burst = guest.Burst{
	Updates: []guest.TypedUpdate{
%s	},
	Invariants: %#v,
	AtRest: %#v,
}

//go:wasmexport %s
func burstStep(step, size uint64) {
	switch step {
	case %d:
		guest.Check(burst.Invariants)
	case %d:
		guest.Check(burst.AtRest)
	default:
		burst.Update(step, int(size))
	}
}
`
