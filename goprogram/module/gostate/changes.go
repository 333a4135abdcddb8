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
	Path   string `json:"path"`
	Before string `json:"a,omitempty"`
	After  string `json:"b,omitempty"`
	// Declared is set by CompareUpgrade if the program has declared the loss.
	Declared Declaration `json:"declared,omitempty"`
	// Field is Path without its keys and indices, and so holds no data.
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

// Changes are the differences between two states. They are equal only if there are none, and all was compared.
type Changes struct {
	List []Change `json:"changes"`
	// More counts the changes beyond Options.Values, and MoreDeclared the declared ones, which have their own limit.
	More         uint64 `json:"more,omitempty"`
	MoreDeclared uint64 `json:"more_declared,omitempty"`
	// Incomplete says why the comparison has skipped a part of the states, or is "".
	Incomplete string `json:"incomplete,omitempty"`
	// Opaque lists fields that hold what cannot be read from outside, such as the target of an unsafe.Pointer.
	Opaque []string `json:"opaque,omitempty"`
	// Steps is the work in both states, in the unit of Options.Steps.
	Steps int64 `json:"-"`

	tallies map[groupKey]tally // for Options.ByField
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

func (c *comparison) fieldText() string {
	if c.a.options.ByField {
		return fieldOfPath(withoutRecursion(c.path))
	}
	return fieldOfPath(c.path)
}

// fieldOfPath returns a path without its keys and indices. A field that leads to itself appears once.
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

// report records a change at the current path. One of the views may be nil.
func (c *comparison) report(before, after *view) {
	if c.scope.differs != nil {
		*c.scope.differs = true
		return
	}
	if c.scope.guessed {
		c.skip("is in one of several entries that read alike")
		return
	}

	if c.isSkipped() || c.isExcused() || c.takeLatent(before, after) {
		return
	}
	if c.twins != nil {
		c.noteTwinChange(before, after)
	}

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
	// A constant may have another value in the other version.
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

// isGivenUp reports whether the program has declared that the current value is not kept at all.
func (s *scope) isGivenUp() bool {
	return s.declared == Tagged || s.declared == Dropped || s.declared == Metric
}

func (c *comparison) skip(reason string) {
	if c.changes.Incomplete == "" && !c.scope.isGivenUp() {
		c.changes.Incomplete = nameOf(textOfPath(c.path)) + " " + reason
	}
}

// leaveOut notes that a part of the current value cannot be compared.
func (c *comparison) leaveOut(part string) {
	if !c.scope.isGivenUp() {
		c.changes.addOpaque(c.fieldText(), part)
	}
}

func (c *Changes) addOpaque(field, part string) {
	text := nameOf(field) + ": " + part
	if len(c.Opaque) < maxOpaque && !slices.Contains(c.Opaque, text) {
		c.Opaque = append(c.Opaque, text)
	}
}
