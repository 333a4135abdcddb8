package image

import "slices"

// Change says how the two sides of a difference differ. The zero value stands for two other values.
type Change struct {
	// IsLoss is set if the value is absent or zero afterwards, and IsGain if it was so before. At most one is set.
	IsLoss, IsGain bool
	// IsOrder is set for lists with the same elements, and IsEmpty for an empty collection against none.
	IsOrder, IsEmpty bool
}

// Change describes the sides of d.
func (d Difference) Change() Change {
	a, b := d.Before, d.After
	isNone := func(m *Image) bool { return m == nil || isNil(m) }
	isZero := func(m *Image) bool { return m == nil || m.Zero }

	isLoss := b == nil || b.Zero && !isNone(a)
	return Change{IsLoss: isLoss, IsGain: !isLoss && isZero(a),
		IsOrder: haveOneForm(a, b) && reordered(a, b),
		IsEmpty: isNone(a) && isEmptyCollection(b) || isNone(b) && isEmptyCollection(a)}
}

// isEmptyCollection reports whether m has collections, but no values in them. The member of a set and a count of 0 are
// zero too, but their presence is data. m may be nil.
func isEmptyCollection(m *Image) bool {
	switch {
	case m == nil || m.Form < Record:
		return false
	case m.Form == Record:
		return m.Zero && slices.ContainsFunc(m.Parts, func(p Part) bool { return isEmptyCollection(p.Image) })
	}
	return !slices.ContainsFunc(m.Parts, func(p Part) bool { return !isEmptyCollection(p.Image) })
}
