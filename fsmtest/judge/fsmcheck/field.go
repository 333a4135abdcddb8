package fsmcheck

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// A field difference is a field that differs in memory between the two runs of a check, while no reply or snapshot
// shows it. The user accepts it by the field's declaration and the shape of the difference, as in "//lockstep:accept
// Restore: lost Gate.scans". This file derives the declaration and the shape, and matches them with such directives.

// memoryField describes a difference in memory, outside of databases and package variables.
type memoryField struct {
	// name is the field's declaration, such as "Gate.scans".
	name string
	// shape is the narrowest shape that describes the difference.
	shape accept.Shapes
	// acceptedBy has all shapes with which a directive accepts the difference.
	acceptedBy accept.Shapes
	// isData is false for a number, a flag or a time that snapshots are not known to hold. Such a field is often a
	// statistic.
	isData bool
}

// isAftereffect reports whether a difference with these memoryField.acceptedBy is the effect of an earlier difference
// in its run. Its shape is then a matter of chance, so any shape of accept.Wide accepts it. For example, after a lost
// cache, a count of hits may be lower, higher or zero, and each seed would need another directive.
func isAftereffect(acceptedBy accept.Shapes) bool { return acceptedBy&accept.Wide == accept.Wide }

// fieldOf describes a difference between two machines, of which the first is the original.
func fieldOf(d image.Difference) memoryField {
	switch change := d.Change(); {
	case change.IsLoss:
		return fieldWith(accept.Lost, d)
	case change.IsGain:
		return fieldWith(accept.Gained, d)
	}
	return fieldWith(accept.Changed, d)
}

// fieldWith describes a difference that has the shape wide. It narrows that to Order or Empty where one of those
// applies.
func fieldWith(wide accept.Shapes, d image.Difference) memoryField {
	f := memoryField{name: accept.In("", cmp.Or(d.Declared, PathText(""))).Subject, shape: wide}
	if change := d.Change(); change.IsOrder {
		f.shape = accept.Order
	} else if change.IsEmpty {
		f.shape = accept.Empty
	}
	f.acceptedBy = f.shape | wide
	return f
}

// fieldOfTwins describes a difference between two machines of which neither is the original.
func fieldOfTwins(d image.Difference) memoryField {
	f := fieldWith(accept.Changed, d)
	if f.shape == accept.Empty {
		f.shape, f.acceptedBy = accept.Changed, accept.Changed
	}
	return f
}

// MemoryNameOf returns the name by which a directive with shapes accepts nondeterminism in memory.
func MemoryNameOf(c accept.Check, d image.Difference) accept.Finding {
	f := fieldOfTwins(d)
	return accept.Finding{Check: c, Subject: f.name, Shapes: f.acceptedBy}
}

// fieldAt describes a difference in the memory of the comparison's two runs. The shape depends on what the check
// compares.
func (c *comparison) fieldAt(at comparedPart, d image.Difference) (f memoryField) {
	switch {
	case c.check.Stage != check.Snapshots:
		f = fieldOfTwins(d)
	case at == inMemoryAtEnd && c.cutDiffers: // an aftereffect
		f = fieldWith(accept.Changed, d)
		f.acceptedBy |= accept.Wide
	case c.check.Overwrites:
		f = fieldWith(accept.Kept, d)
	default:
		f = fieldOf(d)
	}

	onlySavedFail := c.check.Has(policy.OnlySavedCounts) || c.options.AfterModule
	f.isData = !d.Scalar || onlySavedFail
	return f
}

// followsFromCut reports whether f is a difference in the final memory inside an area whose values have already
// differed at the snapshot. It then needs no report of its own.
func (c *comparison) followsFromCut(f *finding) bool {
	isCause := func(g *finding) bool {
		isAround := len(g.area) <= len(f.area) && areNested(g.area, f.area)
		return isAround && g.where == inMemoryAtCut && g.field.shape&accept.Wide != 0
	}
	return c.check.Stage == check.Snapshots && f.where == inMemoryAtEnd && slices.ContainsFunc(c.suspects, isCause)
}

// isCoveredBy reports whether covers accepts f by a name with shapes, for the check of f or for a check whose defect
// would cause f. Both the table of fields and the user's directives are asked through this function. So the directives
// that the table prints accept every difference that the table has accounted for.
func (f *finding) isCoveredBy(covers func(accept.Finding) bool) bool {
	if f.field.name == "" {
		return false
	}

	own := f.check.Accept
	return slices.ContainsFunc(append([]accept.Check{own}, policy.Causes(own)...), func(c accept.Check) bool {
		name := accept.Finding{Check: c, Subject: f.field.name, Shapes: f.field.acceptedBy}
		switch {
		case f.severity == policy.Warning: // any directive shows that the user knows of the field
			name.Shapes = accept.AnyShape
		// A nondeterministic field can have any shape in another check.
		case c == accept.Repetition || c == accept.LateWrite:
			name.Shapes = accept.Changed | f.field.shape&accept.Order
		}
		return covers(name)
	})
}
