package gostate

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Change is a difference between two states. A value that was added has no Before, and one that was removed no After.
type Change struct {
	// Path names the value, for example users["ann"].Age. It is "" for the whole state.
	Path string `json:"path"`
	// Before is the value in the first state, on one line.
	Before string `json:"a,omitempty"`
	// After is the value in the second state, on one line.
	After string `json:"b,omitempty"`
	// Declared is set by CompareUpgrade if the program has declared the loss.
	Declared Declaration `json:"declared,omitempty"`
	// Field is Path without its keys and indices, for example users[…].Age, and so holds no data.
	Field string `json:"-"`
}

// String returns the change as one line.
func (c Change) String() string {
	path := cmp.Or(c.Path, "state")
	switch {
	case c.Before == "":
		return "+ " + path + " = " + c.After
	case c.After == "":
		return "- " + path + " = " + c.Before
	}
	return path + ": " + c.Before + " → " + c.After
}

// Changes are the differences between two states. The states are equal only if there are no changes, and NotCompared is
// empty.
type Changes struct {
	List []Change `json:"changes"`
	// More counts the undeclared changes that did not fit into List, which Options.Values bounds.
	More uint64 `json:"more,omitempty"`
	// MoreDeclared is like More for the declared changes, which have a limit of their own.
	MoreDeclared uint64 `json:"more_declared,omitempty"`
	// Incomplete says why the comparison has skipped a part of the states, or is "".
	Incomplete string `json:"incomplete,omitempty"`
	// Opaque lists the fields with contents that cannot be read from outside, such as the target of an unsafe.Pointer.
	Opaque []string `json:"opaque,omitempty"`
	// Steps is the work in both states, in the unit of Options.Steps.
	Steps int64 `json:"-"`

	// tallies counts the changes of each Group, if Options.ByField is set.
	tallies map[groupKey]tally
}

// NotCompared returns the reasons why the states may differ in more than the changes.
func (c *Changes) NotCompared() []string {
	if c.Incomplete == "" {
		return c.Opaque
	}
	return append([]string{c.Incomplete}, c.Opaque...)
}

// shownSteps is the number of steps that a path keeps at each end.
const shownSteps = 16

// textOfPath returns a path as Change.Path has it. The middle of a long path is abridged.
func textOfPath(path []pathStep) string {
	text := path[0].name
	for i, p := range path[1:] {
		switch left := len(path) - 1 - i; {
		case i == shownSteps && left > shownSteps:
			text += fmt.Sprintf(" … %d steps … ", left-shownSteps)
		case i > shownSteps && left > shownSteps:
		case p.format != nil:
			text += "[" + p.format.inline(p.key, keyLimits) + "]"
		case p.name != "":
			text = join(text, "."+p.name)
		default:
			text += "[" + strconv.Itoa(p.index) + "]"
		}
	}
	return text
}

// fieldText returns the current path as Change.Field has it.
func (c *comparison) fieldText() string {
	if c.a.options.ByField {
		return fieldOfPath(withoutRecursion(c.path))
	}
	return fieldOfPath(c.path)
}

// fieldOfPath returns a path without its keys and indices. A repeated field appears once: next.next.ID becomes next.ID.
func fieldOfPath(path []pathStep) string {
	text, last := path[0].name, ""
	for _, p := range path[1:min(len(path), 2*shownSteps)] {
		if p.name == "" {
			text += "[…]"
		} else if p.name != last {
			text = join(text, "."+p.name)
		}
		last = p.name
	}
	return text
}

// report records a change at the current path. One of the views is nil if that state lacks the value.
func (c *comparison) report(before, after *view) {
	// Within a metric, compareMetrics reports one change for all differences.
	if c.scope.differs != nil {
		*c.scope.differs = true
		return
	}

	// If the two entries may not correspond, their difference proves nothing.
	if c.scope.ambiguous {
		c.markIncomplete("is in one of several entries that read alike")
		return
	}

	if c.isSkipped() || c.isExcused() || c.recordIfLatent(before, after) {
		return
	}
	if c.twins != nil {
		c.noteTwinChange(before, after)
	}

	// Every change is counted, but only the first are listed. Declared changes must not crowd out undeclared ones.
	c.found++
	listed, more := &c.listed[0], &c.changes.More
	if c.scope.declared != "" {
		listed, more = &c.listed[1], &c.changes.MoreDeclared
	}
	isListed := *listed < c.a.options.Values
	if c.a.options.ByField {
		isListed = c.countInGroup(kindOf(before != nil, after != nil), isListed)
	}
	if !isListed {
		*more++
		return
	}
	*listed++
	c.changes.List = append(c.changes.List, c.change(before, after))
}

// change returns the change at the current path. One of the views may be nil.
func (c *comparison) change(before, after *view) Change {
	// Equal familiar texts would hide the change, as for a constant that has another value in the other version.
	if before != nil && after != nil && before.familiar == after.familiar {
		before.familiar, after.familiar = "", ""
	}

	change := Change{Path: textOfPath(c.path), Field: c.fieldText(), Declared: c.scope.declared}
	limits := c.limitsFor(before, after)
	if before != nil {
		change.Before = c.a.format.inlineView(*before, limits)
	}
	if after != nil {
		change.After = c.b.format.inlineView(*after, limits)
	}
	return change
}

// limitsFor returns the limits of the values in a change. Long strings of twins begin shortly before they differ.
func (c *comparison) limitsFor(before, after *view) inlineLimits {
	const searched = 1 << 20
	limits := changeLimits
	if c.twins != nil && before != nil && after != nil && before.form == stringForm && after.form == stringForm {
		n := min(before.length, after.length, searched)
		a, b := string(c.a.mem.bytes(before.data, n)), string(c.b.mem.bytes(after.data, n))
		limits.from = uint64(display.ExcerptStart(a, b, int(limits.bytes)))
	}
	return limits
}

// isDiscarded reports whether the program has declared that an upgrade does not keep the current value at all.
func (s *scope) isDiscarded() bool {
	return s.declared == Tagged || s.declared == Dropped || s.declared == Metric
}

// markIncomplete notes in Changes.Incomplete why the current value was skipped. Only the first reason is kept.
func (c *comparison) markIncomplete(reason string) {
	if c.changes.Incomplete == "" && !c.scope.isDiscarded() {
		c.changes.Incomplete = nameOf(textOfPath(c.path)) + " " + reason
	}
}

// markOpaque notes in Changes.Opaque that a part of the current value cannot be compared.
func (c *comparison) markOpaque(part string) {
	if !c.scope.isDiscarded() {
		c.changes.addOpaque(c.fieldText(), part)
	}
}

func (c *Changes) addOpaque(field, part string) {
	text := nameOf(field) + ": " + part
	if len(c.Opaque) < maxOpaque && !slices.Contains(c.Opaque, text) {
		c.Opaque = append(c.Opaque, text)
	}
}
