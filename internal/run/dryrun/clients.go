package dryrun

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/appproperty"
	"github.com/lockstep-raft/lockstep/internal/goprogram/contract"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gonames"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

const (
	// listedBreaks bounds the warnings about the types of one method.
	listedBreaks = 5
	forClients   = "for deployed clients, "
)

// ClientWarnings describes the changes from old to next that would break a deployed client: the methods and
// invariants that are gone and, for a Go package, the queries that become updates, and the changed arguments and
// results.
func ClientWarnings(old, next *program.Program) (warnings []string) {
	names := gonames.Parse(old.Sections[metadata.NamesSection])
	change, hasContracts := contractChange(old, next)

	kept, invariants := methodsOf(next), appproperty.OfProgram(old).Invariants
	for _, export := range methodsOf(old) {
		name := names.Method(export)
		switch _, isKept := slices.BinarySearch(kept, export); {
		case !isKept && slices.Contains(invariants, export):
			warnings = append(warnings, "the upgrade removes the invariant "+name+", so nothing checks its rule")
		case !isKept:
			warnings = append(warnings, "the upgrade removes the method "+name+", so calls of it fail")
		case hasContracts:
			warnings = append(warnings, breakWarnings(name, change.Breaks(export), change.IsApproximate)...)
			if slices.Contains(old.Queries, export) && slices.Contains(next.Updates, export) {
				warnings = append(warnings, forClients+name+" is no longer a query, so queries of it fail")
			}
		}
	}
	return warnings
}

func breakWarnings(method string, breaks []string, isApproximate bool) (warnings []string) {
	if more := len(breaks) - listedBreaks; more > 1 {
		breaks = append(breaks[:listedBreaks], fmt.Sprintf("has %d more such changes", more))
	}

	for _, text := range breaks {
		if isApproximate {
			text += " (a guess: one of the modules does not describe its JSON)"
		}
		warnings = append(warnings, forClients+method+" "+text)
	}
	return warnings
}

// contractChange returns the contracts of two modules, and reports whether both have one.
func contractChange(old, next *program.Program) (_ contract.Change, ok bool) {
	change := contract.Change{Old: contractOf(old), Next: contractOf(next)}
	if (change.Old == nil || change.Next == nil) && hasJSONClients(old) && hasJSONClients(next) {
		change = contract.Change{Old: contract.OfInterface(interfaceOf(old)),
			Next: contract.OfInterface(interfaceOf(next)), IsApproximate: true}
	}
	return change, change.Old != nil && change.Next != nil
}

func contractOf(p *program.Program) *contract.Contract {
	return contract.Parse(p.Sections[contract.Section])
}

func interfaceOf(p *program.Program) string {
	return string(p.Sections[program.PublicSection+"candid:service"])
}

// hasJSONClients reports whether p serves /v2/json. The clients of a raft.FSM are those of its own Raft.
func hasJSONClients(p *program.Program) bool {
	return metadata.TakesJSON(interfaceOf(p)) && p.Sections[metadata.FSMSection] == nil
}

// methodsOf returns the sorted methods of p, without those that the build of a Go package adds for Lockstep.
func methodsOf(p *program.Program) []string {
	return metadata.OwnMethods(p.Updates, p.Queries, p.CompositeQueries)
}
