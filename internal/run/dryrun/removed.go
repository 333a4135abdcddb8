package dryrun

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gonames"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

// RemovalWarnings returns a warning for each method that old has and next lacks.
func RemovalWarnings(old, next *program.Program) (warnings []string) {
	names := gonames.Parse(old.Sections[metadata.NamesSection])
	kept := methodsOf(next)
	for _, export := range methodsOf(old) {
		if _, isKept := slices.BinarySearch(kept, export); !isKept {
			warnings = append(warnings, "the upgrade removes the method "+names.Method(export)+", so calls of it fail")
		}
	}
	return warnings
}

// methodsOf returns the sorted methods of p, without those that the build of a Go package adds for Lockstep.
func methodsOf(p *program.Program) []string {
	return metadata.OwnMethods(p.Updates, p.Queries, p.CompositeQueries)
}
