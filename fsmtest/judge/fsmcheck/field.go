package fsmcheck

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// memoryField describes a difference in memory, outside of databases and package variables.
type memoryField struct {
	// name is its declaration.
	name string
	// shape is the narrowest that describes it. A directive with any of fits accepts it.
	shape, acceptedBy accept.Shapes
	// isData is set unless it is a number, a flag or a time that snapshots are not known to hold.
	isData bool
}

// isAftereffect reports whether a difference with these memoryField.fits has followed another, and so has its shape by
// chance. After a lost cache, a count of hits may be lower, higher or zero, and each seed would need other lines.
func isAftereffect(fits accept.Shapes) bool { return fits&accept.Wide == accept.Wide }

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

// fieldWith describes a difference that has a shape, and perhaps a narrower one.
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

// fieldAt describes a difference of the comparison.
func (c *comparison) fieldAt(at comparedPart, d image.Difference) (f memoryField) {
	switch {
	case c.check.Stage != check.Snapshots:
		f = fieldOfTwins(d)
	case at == inMemoryAtEnd && c.cutDiffers:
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

// followsFromCut reports whether a difference in the final memory lies where values have differed at the cut.
func (c *comparison) followsFromCut(f *finding) bool {
	isCause := func(g *finding) bool {
		isAround := len(g.area) <= len(f.area) && areNested(g.area, f.area)
		return isAround && g.where == inMemoryAtCut && g.field.shape&accept.Wide != 0
	}
	return c.check.Stage == check.Snapshots && f.where == inMemoryAtEnd && slices.ContainsFunc(c.suspects, isCause)
}

// isCoveredBy reports whether some lines with shapes cover f, or its cause. The table and the owner's directives are
// asked alike, so pasting the former accepts all that it has accounted for.
func (f *finding) isCoveredBy(covers func(accept.Finding) bool) bool {
	if f.field.name == "" {
		return false
	}

	own := f.check.Accept
	return slices.ContainsFunc(append([]accept.Check{own}, policy.Causes(own)...), func(c accept.Check) bool {
		name := accept.Finding{Check: c, Subject: f.field.name, Shapes: f.field.acceptedBy}
		switch {
		case f.severity == policy.Warning: // the owner knows that the field differs
			name.Shapes = accept.AnyShape
		case c == accept.Repetition || c == accept.LateWrite: // by chance, it has any shape in other checks
			name.Shapes = accept.Changed | f.field.shape&accept.Order
		}
		return covers(name)
	})
}
