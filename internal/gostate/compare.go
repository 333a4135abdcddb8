package gostate

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Change is a difference between two states. A value that was added has no Before, and one that was removed no After.
type Change struct {
	Path   string `json:"path"`
	Before string `json:"a,omitempty"`
	After  string `json:"b,omitempty"`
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

// Changes are the differences between two states. If there are none and Incomplete is empty, all that Show can show of
// the two is equal.
type Changes struct {
	List []Change `json:"changes"`
	// More counts the changes beyond Options.Values.
	More uint64 `json:"more,omitempty"`
	// Incomplete says why a part of the states was not compared, or is "".
	Incomplete string `json:"incomplete,omitempty"`
}

// maxComparedDepth bounds the recursion along a chain of pointers.
const maxComparedDepth = 100_000

// comparison is a running Compare.
type comparison struct {
	a, b    *State
	changes Changes
	// path has the steps to the values that are being compared.
	path []pathStep
	// compared has the pairs of shared objects that were entered. A change in one is reported at the first path only.
	compared map[[2]identity]struct{}
}

// pathStep is a step whose text is made only for a change.
type pathStep struct {
	name  string // of a field
	state *State // that has key
	key   value  // of an entry
	index int    // of an element
}

// Compare returns the changes from a to b at or below a path; "" is the whole state. The states may be of different
// versions of a program: fields are matched by their names. Elements of lists are matched by their contents, so that an
// insertion is one change. A removed element has its index in a, and all others that in b.
func Compare(a, b *State, path string, o Options) (Changes, error) {
	parsed, err := parsePath(path)
	if err != nil {
		return Changes{}, err
	}
	if parsed.from > 0 {
		return Changes{}, pathError("invalid path %q: a comparison takes a whole list or map", path)
	}

	a.begin(o)
	b.begin(o)
	c := &comparison{a: a, b: b, compared: map[[2]identity]struct{}{}}
	c.changes.List = []Change{}
	failed := catchFailure(func() { err = c.run(parsed.labels) })
	if failed == ErrTooLarge {
		c.changes.Incomplete = "the states are too large to compare in full"
		return c.changes, nil
	}
	return c.changes, cmp.Or(failed, err)
}

func (c *comparison) run(labels []string) error {
	before, pathA, errA := c.a.find(labels)
	after, pathB, errB := c.b.find(labels)
	isMissing := func(err error) bool { return errors.As(err, new(*PathError)) }

	switch {
	case errA == nil && errB == nil:
		c.path = []pathStep{{name: pathB}}
		c.compare(before, after)
	case errA == nil && isMissing(errB):
		c.changes.List = append(c.changes.List, Change{Path: pathA, Before: c.a.inlineView(before, changeLimits)})
	case errB == nil && isMissing(errA):
		c.changes.List = append(c.changes.List, Change{Path: pathB, After: c.b.inlineView(after, changeLimits)})
	default:
		return cmp.Or(errB, errA)
	}
	return nil
}

// shownSteps is the number of steps that a path keeps at each end.
const shownSteps = 16

func (c *comparison) pathText() string {
	text := c.path[0].name
	for i, p := range c.path[1:] {
		switch left := len(c.path) - 1 - i; {
		case i == shownSteps && left > shownSteps:
			text += fmt.Sprintf(" … %d steps … ", left-shownSteps)
		case i > shownSteps && left > shownSteps:
		case p.state != nil:
			text += "[" + p.state.inline(p.key, keyLimits) + "]"
		case p.name != "":
			text = join(text, "."+p.name)
		default:
			text += "[" + strconv.Itoa(p.index) + "]"
		}
	}
	return text
}

// report records a change at the current path. One of the views may be nil.
func (c *comparison) report(before, after *view) {
	if len(c.changes.List) >= c.a.options.Values {
		c.changes.More++
		return
	}

	change := Change{Path: c.pathText()}
	if before != nil {
		change.Before = c.a.inlineView(*before, changeLimits)
	}
	if after != nil {
		change.After = c.b.inlineView(*after, changeLimits)
	}
	c.changes.List = append(c.changes.List, change)
}

func (c *comparison) skip(reason string) {
	if c.changes.Incomplete == "" {
		c.changes.Incomplete = nameOf(c.pathText()) + " " + reason
	}
}

// compareItems compares the items at one more step. An item that one side lacks has no type.
func (c *comparison) compareItems(step pathStep, before, after value) {
	depth := len(c.path)
	c.path = append(c.path, step)

	switch {
	case before.t == nil:
		if w := c.b.view(after); w.form != hiddenForm {
			c.report(nil, &w)
		}
	case after.t == nil:
		if w := c.a.view(before); w.form != hiddenForm {
			c.report(&w, nil)
		}
	default:
		c.compare(c.a.view(before), c.b.view(after))
	}
	c.path = c.path[:depth]
}

func (c *comparison) compare(before, after view) {
	before, after = emptyIfNil(before, after), emptyIfNil(after, before)
	otherType := (before.boxed || after.boxed) && before.typeName != after.typeName
	if before.form != after.form || otherType {
		c.report(&before, &after)
		return
	}

	switch before.form {
	case hiddenForm:
		return
	case leafForm:
		if before.text != after.text {
			c.report(&before, &after)
		} else if strings.HasPrefix(before.text, unreadablePrefix) {
			c.skip("cannot be read")
		}
		return
	case stringForm:
		if !c.equalStrings(before, after) {
			c.report(&before, &after)
		}
		return
	}

	if len(c.path) > maxComparedDepth {
		c.skip("is nested too deeply")
		return
	}
	if before.identity != (identity{}) && after.identity != (identity{}) {
		pair := [2]identity{before.identity, after.identity}
		if _, done := c.compared[pair]; done {
			return
		}
		c.compared[pair] = struct{}{}
	}

	depth, reported := len(c.path), c.count()
	reason := catchUnreadable(func() {
		switch before.form {
		case recordForm:
			c.compareRecords(before, after)
		case listForm:
			c.compareLists(before, after)
		case tableForm:
			c.compareTables(before, after)
		}
	})
	if c.path = c.path[:depth]; reason != "" {
		c.skip("cannot be read: " + string(reason))
	}

	// A program can tell nil from empty.
	if before.text != after.text && c.count() == reported {
		c.report(nilOr(before), nilOr(after))
	}
}

func (c *comparison) count() uint64 { return uint64(len(c.changes.List)) + c.changes.More }

// emptyIfNil returns a nil slice or map as an empty one, if the other side has a list or table. Its first items then
// appear as additions, like all later ones.
func emptyIfNil(w, other view) view {
	isNil := w.form == leafForm && w.text == "nil"
	if isNil && (other.form == listForm || other.form == tableForm) {
		w.form, w.each = other.form, func(func(key, elem value) bool) {}
	}
	return w
}

// nilOr undoes emptyIfNil.
func nilOr(w view) *view {
	if w.text == "nil" {
		w.form = leafForm
	}
	return &w
}

func (c *comparison) equalStrings(before, after view) bool {
	if before.length != after.length {
		return false
	}
	for done := uint64(0); done < before.length; done += PageSize {
		n := min(before.length-done, PageSize)
		if !bytes.Equal(c.a.bytes(before.data+done, n), c.b.bytes(after.data+done, n)) {
			return false
		}
	}
	return true
}

func (c *comparison) compareRecords(before, after view) {
	fieldOf := func(w view, likely int, name string) value {
		if likely < len(w.fields) && w.fields[likely].name == name {
			return w.fields[likely].value
		}
		c.a.spend(uint64(len(w.fields)))
		if i := slices.IndexFunc(w.fields, func(f namedValue) bool { return f.name == name }); i >= 0 {
			return w.fields[i].value
		}
		return value{}
	}

	for i, f := range before.fields {
		c.compareItems(pathStep{name: f.name}, f.value, fieldOf(after, i, f.name))
	}
	for i, f := range after.fields {
		if fieldOf(before, i, f.name).t == nil {
			c.compareItems(pathStep{name: f.name}, value{}, f.value)
		}
	}
}
