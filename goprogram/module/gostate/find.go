package gostate

import (
	"fmt"
	"strconv"
	"strings"
)

// pathFinder finds the value that a path names, or explains why there is none.
type pathFinder struct {
	types   *typeReader
	renames *renameTable
	views   *viewer
	format  *formatter
}

// find returns the value that the labels of a path lead to from root, and that path as Show writes it.
func (pf *pathFinder) find(root value, labels []string) (w view, path string, err error) {
	w = pf.views.view(root)
	for _, label := range labels {
		var found *item
		if reason := catchUnreadable(func() { found = pf.findItem(w, label) }); reason != "" {
			return w, path, fmt.Errorf("%s cannot be read: %w", nameOf(path), reason)
		}
		if found == nil {
			return w, path, pf.notFound(w, path, label)
		}
		path = join(path, step(w.form, found.label))
		w = found.view
	}
	return w, path, nil
}

// findItem returns the field, element or entry of w that a label names, or nil. In a list, the label is an index or a
// selector such as ID=7.
func (pf *pathFinder) findItem(w view, label string) *item {
	switch w.form {
	case recordForm:
		if f, ok := pf.findField(w, label); ok {
			return &item{f.name, pf.views.view(f.value)}
		}
	case listForm:
		if field, text, selects := strings.Cut(label, "="); selects {
			return pf.findElement(w, label, strings.TrimSpace(field), strings.TrimSpace(text))
		}
		index, err := strconv.Atoi(label)
		if err != nil || index < 0 {
			return nil
		}
		if items, _, _ := pf.format.items(w, index, 1); len(items) > 0 {
			return &items[0]
		}
	case mapForm:
		// An exact match wins. Otherwise the label may be the key's familiar text, or a string without its quotes,
		// which a shell removes.
		var otherwise *item
		quoted := strconv.Quote(label)
		for key, elem := range w.each {
			switch plain, familiar := pf.format.keyTexts(key); {
			case label == plain:
				return &item{label, pf.views.view(elem)}
			case label == familiar:
				otherwise = &item{label, pf.views.view(elem)}
			case quoted == plain:
				otherwise = &item{quoted, pf.views.view(elem)}
			}
		}
		return otherwise
	}
	return nil
}

// maxEmbedding bounds the embedded structs that lead to a promoted field. Embedded pointers can form a cycle.
const maxEmbedding = 8

// findField is like selectField, but also tries the field's names in another version.
func (pf *pathFinder) findField(w view, name string) (_ namedValue, ok bool) {
	for _, name := range append([]string{name}, pf.renames.otherNames(name)...) {
		if f, ok := pf.selectField(w, name); ok {
			return f, true
		}
	}
	return namedValue{}, false
}

// selectField returns a record's field by Go's rules for selectors. The name of a promoted field begins with its
// embedded structs, as in Base.ID.
func (pf *pathFinder) selectField(w view, name string) (_ namedValue, ok bool) {
	type embedded struct {
		prefix string
		view   view
	}

	// The search is breadth first, since the shallowest field wins.
	level := []embedded{{view: w}}
	for range maxEmbedding {
		var found []namedValue
		var next []embedded
		for _, e := range level {
			for _, f := range e.view.fields {
				switch {
				case isHidden(f.t):
				case f.name == name:
					found = append(found, namedValue{e.prefix + name, f.value})
				case pf.types.isEmbedded(e.view.plainType, f.name):
					next = append(next, embedded{prefix: e.prefix + f.name + ".", view: pf.views.view(f.value)})
				}
			}
		}
		if len(found) > 0 {
			return found[0], len(found) == 1 // two at one depth are ambiguous
		}
		level = next
	}
	return namedValue{}, false
}

// findElement returns the first element of a list whose field has the given text. If field is "", the element itself
// must have that text. Unlike an index, such a selector keeps naming the same element of a B-tree while others are
// added and removed.
func (pf *pathFinder) findElement(list view, label, field, text string) *item {
	for _, elem := range list.each {
		key := elem
		if field != "" {
			f, ok := pf.findField(pf.views.view(elem), field)
			if !ok {
				continue
			}
			key = f.value
		}

		plain, familiar := pf.format.keyTexts(key)
		if text == plain || text == familiar || strconv.Quote(text) == plain {
			return &item{label, pf.views.view(elem)}
		}
	}
	return nil
}

// notFound returns the error for a label that w lacks. The error lists some labels that w has.
func (pf *pathFinder) notFound(w view, path, label string) error {
	const examples = 12
	items, total, _ := pf.format.items(w, 0, examples)
	var labels []string
	for _, item := range items {
		labels = append(labels, item.label)
	}
	if total > len(items) {
		labels = append(labels, fmt.Sprintf("and %d more", total-len(items)))
	}

	name, label := nameOf(path), printable(label)
	switch {
	case w.form == recordForm && total > 0:
		return pathError("%s has no field %s, but %s", name, label, strings.Join(labels, ", "))
	case w.form == mapForm && total > 0:
		return pathError("%s has no key %s, but %s", name, label, strings.Join(labels, ", "))
	case w.form == listForm:
		// A B-tree is a list here, although its users think of its elements by their keys.
		if _, err := strconv.Atoi(label); err != nil && !strings.Contains(label, "=") {
			return pathError("%s has no element %s: select one by its position or a field, as in %[1]s[0] or %[1]s[ID=7]",
				name, label)
		}
		return pathError("%s has no element %s: its length is %d", name, label, total)
	}
	return pathError("%s has no part %s: it is %s", name, label, pf.format.inlineView(w, changeLimits))
}
