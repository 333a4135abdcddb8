package image

import "slices"

// Change classifies a difference, for directives that accept only some kinds, such as a lost value. The zero Change
// stands for one non-zero value in the place of another.
type Change struct {
	// IsLoss is set if the value is absent or zero afterwards.
	IsLoss bool
	// IsGain is set if the value was absent or zero before. It is never set together with IsLoss.
	IsGain bool
	// IsOrder is set for two lists with the same elements.
	IsOrder bool
	// IsEmpty is set if one side is an empty collection, and the other is nil or absent.
	IsEmpty bool
}

// Change classifies d.
func (d Difference) Change() Change {
	a, b := d.Before, d.After
	isNone := func(m *Image) bool { return m == nil || isNil(m) }
	isZero := func(m *Image) bool { return m == nil || m.Zero }

	isLoss := b == nil || b.Zero && !isNone(a)
	return Change{IsLoss: isLoss, IsGain: !isLoss && isZero(a),
		IsOrder: haveSameForm(a, b) && reordered(a, b),
		IsEmpty: isNone(a) && isEmptyCollection(b) || isNone(b) && isEmptyCollection(a)}
}

// isEmptyCollection reports whether m is or holds collections, but has no values in them. A zero element, such as the
// member of a set or a count of 0, is a value, since its presence is data. m may be nil.
func isEmptyCollection(m *Image) bool {
	switch {
	case m == nil || m.Form < Record:
		return false
	case m.Form == Record:
		return m.Zero && slices.ContainsFunc(m.Parts, func(p Part) bool { return isEmptyCollection(p.Image) })
	}
	return !slices.ContainsFunc(m.Parts, func(p Part) bool { return !isEmptyCollection(p.Image) })
}
