package gostate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// find returns the value that the labels lead to, and its path as Show writes it.
func (s *State) find(labels []string) (w view, path string, err error) {
	w = s.view(s.root)
	for _, label := range labels {
		var found *item
		if reason := catchUnreadable(func() { found = s.findItem(w, label) }); reason != "" {
			return w, path, fmt.Errorf("%s cannot be read: %w", nameOf(path), reason)
		}
		if found == nil {
			return w, path, s.notFound(w, path, label)
		}
		path = join(path, step(w.form, found.label))
		w = found.view
	}
	return w, path, nil
}

func (s *State) findItem(w view, label string) *item {
	switch w.form {
	case recordForm:
		if f, ok := s.findField(w, label); ok {
			return &item{f.name, s.view(f.value)}
		}
	case listForm:
		if field, text, selects := strings.Cut(label, "="); selects {
			return s.findElement(w, label, strings.TrimSpace(field), strings.TrimSpace(text))
		}
		index, err := strconv.Atoi(label)
		if err != nil || index < 0 {
			return nil
		}
		if items, _, _ := s.items(w, index, 1); len(items) > 0 {
			return &items[0]
		}
	case tableForm:
		// A shell removes the quotes of a string, so a key may come without them.
		var otherwise *item
		quoted := strconv.Quote(label)
		for key, elem := range w.each {
			switch plain, familiar := s.keyTexts(key); {
			case label == plain:
				return &item{label, s.view(elem)}
			case label == familiar:
				otherwise = &item{label, s.view(elem)}
			case quoted == plain:
				otherwise = &item{quoted, s.view(elem)}
			}
		}
		return otherwise
	}
	return nil
}

// maxEmbedding bounds the embedded structs that lead to a promoted field. Embedded pointers can form a cycle.
const maxEmbedding = 8

// findField is like selectField, but also tries the field's names in another version.
func (s *State) findField(w view, name string) (_ namedValue, ok bool) {
	for _, name := range append([]string{name}, s.otherNames(name)...) {
		if f, ok := s.selectField(w, name); ok {
			return f, true
		}
	}
	return namedValue{}, false
}

// selectField returns a record's field as Go selects it. The name of a promoted one begins with its embedded structs.
func (s *State) selectField(w view, name string) (_ namedValue, ok bool) {
	type embedded struct {
		prefix string
		view   view
	}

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
				case s.isEmbedded(e.view.plain, f.name):
					next = append(next, embedded{prefix: e.prefix + f.name + ".", view: s.view(f.value)})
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

// isEmbedded reports whether t, which may be nil, is a struct that embeds a field of that name.
func (s *State) isEmbedded(t *goType, name string) bool {
	if t == nil {
		return false
	}
	i := slices.IndexFunc(t.fields, func(f structField) bool { return f.name == name })
	if i < 0 {
		return false
	}
	_, embedded := s.fieldDetails(t, i)
	return embedded
}

// findElement returns the first element of a list whose field reads as text. An empty field is the element itself.
// Unlike a position, that follows an element of a B-tree while others come and go.
func (s *State) findElement(list view, label, field, text string) *item {
	for _, elem := range list.each {
		key := elem
		if field != "" {
			f, ok := s.findField(s.view(elem), field)
			if !ok {
				continue
			}
			key = f.value
		}

		if plain, familiar := s.keyTexts(key); text == plain || text == familiar || strconv.Quote(text) == plain {
			return &item{label, s.view(elem)}
		}
	}
	return nil
}

// notFound returns the error for a label that w lacks. It says what w has.
func (s *State) notFound(w view, path, label string) error {
	const examples = 12
	items, total, _ := s.items(w, 0, examples)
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
	case w.form == tableForm && total > 0:
		return pathError("%s has no key %s, but %s", name, label, strings.Join(labels, ", "))
	case w.form == listForm:
		// A B-tree is a list here, although its users think of its elements by their keys.
		if _, err := strconv.Atoi(label); err != nil && !strings.Contains(label, "=") {
			return pathError("%s has no element %s: select one by its position or a field, as in %[1]s[0] or %[1]s[ID=7]",
				name, label)
		}
		return pathError("%s has no element %s: its length is %d", name, label, total)
	}
	return pathError("%s has no part %s: it is %s", name, label, s.inlineView(w, changeLimits))
}
