package preflight

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/goprogram/module/contract"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

const (
	// listedBreaks bounds the warnings about the types of one method.
	listedBreaks = 5
	forClients   = "for deployed clients, "
)

// checkClients refuses the changes after which a deployed client gets or sends wrong values without an error. It warns
// of those that make calls fail.
func (u *upgrade) checkClients() {
	silent, warnings := clientBreaks(u.old, u.next)
	u.report.Warnings = append(u.report.Warnings, warnings...)
	u.report.Add(Finding{Risk: BrokenClients, Problems: silent,
		Fix: "Keep what clients see: give a renamed field its " +
			`old name with a tag such as json:"Old", append new constants, and keep the order of parameters. ` +
			"Or make the change in a new method."}, u.accepted)
}

// clientBreaks describes the changes from old to next that affect a deployed client: the methods and invariants that
// are gone and, for a Go package, the queries that become updates, and the changed arguments and results.
func clientBreaks(old, next *program.Program) (silent, warnings []string) {
	names := metadata.ParseNames(old.Sections[metadata.NamesSection])
	kept, invariants := methodsOf(next), appproperty.OfProgram(old).Invariants
	before, now := hints.SectionOf(old.Sections), hints.SectionOf(next.Sections)
	change, hasContracts := contractChange(old, next)
	change.OldParams, change.NextParams = before.Params, now.Params
	renumbered := renumberedConstants(before, now, change.Old, kept)

	for _, export := range methodsOf(old) {
		name := names.Method(export)
		switch _, isKept := slices.BinarySearch(kept, export); {
		case !isKept && slices.Contains(invariants, export):
			warnings = append(warnings, "the upgrade removes the invariant "+name+", so nothing checks its rule")
		case !isKept:
			warnings = append(warnings, "the upgrade removes the method "+name+", so calls of it fail")
		case hasContracts:
			texts := map[bool][]string{true: renumbered[export]} // by Break.IsSilent
			for _, b := range change.Breaks(export) {
				texts[b.IsSilent] = append(texts[b.IsSilent], b.Text)
			}
			silent = append(silent, breakSentences(name, texts[true], change.IsApproximate)...)
			warnings = append(warnings, breakSentences(name, texts[false], change.IsApproximate)...)
			if slices.Contains(old.Queries, export) && slices.Contains(next.Updates, export) {
				warnings = append(warnings, forClients+name+" is no longer a query, so queries of it fail")
			}
		}
	}
	return silent, warnings
}

func breakSentences(method string, breaks []string, isApproximate bool) (sentences []string) {
	if more := len(breaks) - listedBreaks; more > 1 {
		breaks = append(breaks[:listedBreaks], fmt.Sprintf("has %d more such changes", more))
	}

	for _, text := range breaks {
		if isApproximate {
			text += " (a guess: one of the modules does not describe its JSON)"
		}
		sentences = append(sentences, forClients+method+" "+text)
	}
	return sentences
}

// contractChange returns the contracts of two modules, and reports whether both have one.
func contractChange(old, next *program.Program) (_ contract.Change, ok bool) {
	change := contract.Change{Old: ContractOf(old), Next: ContractOf(next)}
	if (change.Old == nil || change.Next == nil) && HasJSONClients(old) && HasJSONClients(next) {
		change = contract.Change{Old: contract.OfInterface(interfaceOf(old)),
			Next: contract.OfInterface(interfaceOf(next)), IsApproximate: true}
	}
	return change, change.Old != nil && change.Next != nil
}

// ContractOf returns the contract of a module, or nil.
func ContractOf(p *program.Program) *contract.Contract {
	return contract.Parse(p.Sections[contract.Section])
}

func interfaceOf(p *program.Program) string {
	return string(p.Sections[program.PublicSection+"candid:service"])
}

// HasJSONClients reports whether p serves /v2/json. The clients of a raft.FSM are those of its own Raft.
func HasJSONClients(p *program.Program) bool {
	return metadata.TakesJSON(interfaceOf(p)) && p.Sections[metadata.FSMSection] == nil
}

// methodsOf returns the sorted methods of p, without those that the build of a Go package adds for Lockstep.
func methodsOf(p *program.Program) []string {
	return metadata.OwnMethods(p.Updates, p.Queries, p.CompositeQueries)
}
