package gostate

import (
	"slices"
	"strings"
)

// Guess is a difference between twins that was taken for layout: the internal arrangement of a container, which may
// differ between correct replicas. The rules that recognize containers (layout.go) are heuristics, so a verdict must
// name each guess.
type Guess struct {
	// Field is the field that holds the container, in the notation of Change.Field.
	Field string
	// Layout is a phrase such as "the shape of a binary tree".
	Layout string
}

func (g Guess) String() string { return g.Layout + " in " + nameOf(g.Field) }

// covers reports whether f is a part of the container.
func (g Guess) covers(f ChangedField) bool {
	rest, found := strings.CutPrefix(f.Name, g.Field)
	return found && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// container is the outermost value on the current path that has a layout. The first pass of CompareTwins tracks it, so
// that a difference inside can be attributed to it.
type container struct {
	// layout is as in Guess.
	layout string
	// depth is the length of the container's path.
	depth int
	// differs is set once a change in the container was found.
	differs bool
}

// mayEnterContainer reports whether a value of type t can become the scope's container: this is the first pass of
// CompareTwins, the scope has no container yet, and t is not nil.
func (c *comparison) mayEnterContainer(t *goType) bool {
	return c.twins != nil && !c.twins.elementsOnly && c.scope.container == nil && t != nil
}

// enterType makes the current value the scope's container, if its type t has a layout.
func (c *comparison) enterType(t *goType) {
	if !c.mayEnterContainer(t) {
		return
	}

	var layout string
	switch shape := c.a.shapes.shapeOf(t); {
	case shape.heap:
		layout = "the order of a heap"
	case shape.node != nil:
		layout = "the shape of a binary tree"
	case shape.bTree != nil:
		layout = "the nodes of a B-tree"
	case shape.generator:
		layout = "the state of a random number generator"
	default:
		return
	}
	c.scope.container = &container{layout: layout, depth: len(c.path)}
}

// enterField is like enterType for a field of the struct t, before its name is added to the path.
func (c *comparison) enterField(t *goType, name string) {
	if !c.mayEnterContainer(t) {
		return
	}

	var layout string
	switch role := c.a.shapes.roleOf(t, name); {
	case role == towerRole, role == levelRole:
		layout = "the levels of a skip list"
	case role == bucketRole && c.twins.Rehashed:
		layout = "the buckets of a hash table"
	case role == layoutRole && !t.shape.own: // in the user's type, only a tag gives that role
		layout = "the bookkeeping of a container"
	default:
		return
	}
	c.scope.container = &container{layout: layout, depth: len(c.path) + 1}
}

// noteGuess records that the scope's container differs.
func (c *comparison) noteGuess() {
	in, found := c.scope.container, &c.twins.found
	if in == nil || in.differs {
		return
	}
	in.differs = true

	g := Guess{Field: fieldOfPath(c.path[:in.depth]), Layout: in.layout}
	if len(found.Guesses) < maxChangedFields && !slices.Contains(found.Guesses, g) {
		found.Guesses = append(found.Guesses, g)
	}
}
