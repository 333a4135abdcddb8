package gostate

import "slices"

const (
	// groupExamples is the number of changes that Options.ByField lists of each group, even beyond Options.Values.
	groupExamples = 5
	// maxGroups bounds the groups. Their number depends on the program's types, and not on its data.
	maxGroups = 2000
)

// Group is the changes of one kind to one field, in all entries and elements.
type Group struct {
	groupKey
	// Count is the number of changes, including those that are not listed.
	Count uint64 `json:"count"`
	// Examples has the first changes.
	Examples []Change `json:"-"`
}

// groupKey identifies a Group.
type groupKey struct {
	// Field is as in Change, for example users[…].Age.
	Field    string      `json:"field"`
	Kind     ChangeKind  `json:"kind"`
	Declared Declaration `json:"declared,omitempty"`
}

// ChangeKind says whether a value is only in the second state, only in the first, or in both.
type ChangeKind string

// The kinds of changes.
const (
	Added   ChangeKind = "added"
	Removed ChangeKind = "removed"
	Changed ChangeKind = "changed"
)

func kindOf(hasBefore, hasAfter bool) ChangeKind {
	switch {
	case !hasBefore:
		return Added
	case !hasAfter:
		return Removed
	}
	return Changed
}

// Groups returns the groups of a comparison with Options.ByField, in the order of their first changes.
func (c *Changes) Groups() []Group {
	groups := []Group{}
	index := map[groupKey]int{}
	for _, change := range c.List {
		key := groupKey{change.Field, kindOf(change.Before != "", change.After != ""), change.Declared}
		if _, known := index[key]; !known {
			index[key] = len(groups)
			groups = append(groups, Group{groupKey: key, Count: c.tallies[key].unlisted})
		}

		g := &groups[index[key]]
		g.Count++
		if len(g.Examples) < groupExamples {
			g.Examples = append(g.Examples, change)
		}
	}
	return groups
}

// tally counts the changes of a group that are in Changes.List, and those that are not.
type tally struct{ listed, unlisted uint64 }

// countInGroup counts a change at the current path, and reports whether to list it. hasRoom is set while the list is
// below Options.Values.
func (c *comparison) countInGroup(kind ChangeKind, hasRoom bool) (isListed bool) {
	if c.changes.tallies == nil {
		c.changes.tallies = map[groupKey]tally{}
	}
	key := groupKey{c.fieldText(), kind, c.scope.declared}
	t, known := c.changes.tallies[key]
	if !known && len(c.changes.tallies) >= maxGroups {
		c.markIncomplete("is among more changed fields than can be listed")
		return false
	}

	isListed = hasRoom || t.listed < groupExamples
	if isListed {
		t.listed++
	} else {
		t.unlisted++
	}
	c.changes.tallies[key] = t
	return isListed
}

// withoutRecursion returns a path without the steps that lead from a struct to another of its type: root.left.right.key
// becomes root.key. The changes in all nodes of a tree then fall into the same groups.
func withoutRecursion(path []pathStep) (short []pathStep) {
	// Only a recursive type makes a path this long, and reading all of it for each change would take quadratic time.
	if len(path) > 4*shownSteps {
		end := path[len(path)-2*shownSteps:]
		path = slices.Concat(path[:2*shownSteps], end)
	}

	for _, step := range path {
		isSameStruct := func(earlier pathStep) bool { return step.in != nil && earlier.in == step.in }
		if i := slices.IndexFunc(short, isSameStruct); i >= 0 {
			short = short[:i]
		}
		short = append(short, step)
	}
	return short
}
