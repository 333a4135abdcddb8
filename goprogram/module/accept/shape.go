package accept

import (
	"regexp"
	"slices"
	"strings"
)

// Shapes is a set of the ways in which a field differs in memory. Modules store its bits.
type Shapes uint8

// The shapes, from the likeliest to be a defect. Under nondeterminism neither side is the original, so there are only
// Changed and Order.
const (
	// Lost is a value that is absent or zero afterwards, and Gained one that was before.
	Lost Shapes = 1 << iota
	Gained
	// Kept is a difference between a used machine and a new one that have restored the same snapshot.
	Kept
	Changed
	// Order is a list with the same elements.
	Order
	// Empty is an empty collection against an absent one.
	Empty

	// Wide has the shapes in which values differ.
	Wide     = Lost | Gained | Kept | Changed
	AnyShape = Wide | Order | Empty
)

var shapeNames = []string{"lost", "gained", "kept", "changed", "order", "empty"}

// String returns the names as a directive has them, such as "lost,kept".
func (s Shapes) String() string {
	var names []string
	for i, name := range shapeNames {
		if s&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// unknownShapes matches words before a field. No path has a space before its first dot.
var unknownShapes = regexp.MustCompile(`^[A-Za-z, ]+ \w+\.`)

// cutShapes splits a text such as "lost,kept Gate.scans". If that does not begin with shapes, all of it is the subject.
func cutShapes(text string) (s Shapes, subject string) {
	list, subject, _ := strings.Cut(strings.ReplaceAll(text, ", ", ","), " ")
	for name := range strings.SplitSeq(list, ",") {
		i := slices.Index(shapeNames, name)
		if i < 0 || subject == "" {
			return 0, text
		}
		s |= 1 << i
	}
	return s, subject
}

// takesShapes reports whether the check compares memory. Another's subject may be a kind such as "order placed".
func (c Check) takesShapes() bool {
	return slices.Contains(comparisons, c) || slices.Contains(rareChecks, c)
}
